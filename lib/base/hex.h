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

#endif
