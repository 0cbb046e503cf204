#include "rfc_uuid.h"

#include "openssl.h"

#include <stdio.h>

char *rfc_uuid_format(const uint8_t bytes[16], char text[RFC_UUID_TEXT_LEN + 1])
{
	snprintf(text, RFC_UUID_TEXT_LEN + 1, "%08x-%04x-%04x-%04x-%04x%08x", be32(bytes),
		 be16(bytes + 4), be16(bytes + 6), be16(bytes + 8), be16(bytes + 10),
		 be32(bytes + 12));
	return text;
}

bool rfc_uuid_of_name(struct str name, char text[RFC_UUID_TEXT_LEN + 1])
{
	uint8_t digest[EVP_MAX_MD_SIZE];

	if (openssl_load(NULL) < 0 ||
	    !EVP_Digest(name.data, name.len, digest, NULL, EVP_md5(), NULL))
		return false;
	digest[6] = (digest[6] & 0x0f) | 0x30; /* version */
	digest[8] = (digest[8] & 0x3f) | 0x80; /* variant */
	rfc_uuid_format(digest, text);
	return true;
}
