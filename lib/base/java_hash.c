#include "base/java_hash.h"

#include <stdlib.h>

int32_t java_hash_code(struct str text)
{
	uint32_t hash = 0;

	for (size_t i = 0; i < text.len;) {
		uint8_t byte = (uint8_t)text.data[i];
		size_t len = byte < 0x80 ? 1 : byte < 0xe0 ? 2 : byte < 0xf0 ? 3 : 4;
		uint32_t code = len == 1 ? byte : byte & (0x7fu >> len);

		for (size_t k = 1; k < len; k++)
			code = code << 6 |
			       (i + k < text.len ? (uint8_t)text.data[i + k] & 0x3fu : 0);
		if (code >= 0x10000) {
			code -= 0x10000;
			hash = hash * 31 + (0xd800 | (code >> 10 & 0x3ff));
			code = 0xdc00 | (code & 0x3ff);
		}
		hash = hash * 31 + code;
		i += len;
	}
	return (int32_t)hash;
}

int32_t java_hash_abs(struct str text)
{
	int32_t hash = java_hash_code(text);

	return hash == INT32_MIN ? 0 : abs(hash);
}
