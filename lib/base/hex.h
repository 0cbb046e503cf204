/* Hexadecimal digits in either case, independent of the locale. */
#ifndef KAVKA_BASE_HEX_H
#define KAVKA_BASE_HEX_H

/* The digit's value, or -1. */
static inline int hex_digit(char c)
{
	if (c >= '0' && c <= '9')
		return c - '0';
	c |= 0x20;
	return c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

/* The value of two digits, or -1. Reads the second only if the first is a digit. */
static inline int hex_byte(const char *text)
{
	int high = hex_digit(text[0]);
	int low = high < 0 ? -1 : hex_digit(text[1]);

	return low < 0 ? -1 : high << 4 | low;
}

#endif
