#include "wire/murmur2.h"

#define KAFKA_SEED 0x9747b28c

uint32_t murmur2(const void *data, size_t len)
{
	const uint32_t m = 0x5bd1e995;
	const uint8_t *p = data;
	uint32_t h = KAFKA_SEED ^ (uint32_t)len;

	for (; len >= 4; len -= 4, p += 4) {
		uint32_t k = (uint32_t)p[0] | (uint32_t)p[1] << 8 | (uint32_t)p[2] << 16 |
			     (uint32_t)p[3] << 24;

		k *= m;
		k ^= k >> 24;
		k *= m;
		h *= m;
		h ^= k;
	}
	switch (len) {
	case 3: h ^= (uint32_t)p[2] << 16; [[fallthrough]];
	case 2: h ^= (uint32_t)p[1] << 8; [[fallthrough]];
	case 1:
		h ^= p[0];
		h *= m;
		break;
	default: break;
	}
	h ^= h >> 13;
	h *= m;
	h ^= h >> 15;
	return h;
}
