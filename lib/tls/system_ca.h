/* The system's CA certificates, for a library that was built for another system.
 *
 * OpenSSL and libcurl have the location of the CA certificates compiled in. That of a
 * distribution's own library is right, but the release archives bundle libraries that run on
 * every distribution, and each of those has its own location.
 * Any thread. */
#ifndef KAVKA_TLS_SYSTEM_CA_H
#define KAVKA_TLS_SYSTEM_CA_H

/* Returns the PEM file to use instead of a library's compiled-in file and directory, either of
 * which may be NULL: $SSL_CERT_FILE, or else the distribution's file. Returns NULL if the library's
 * defaults apply: one of them exists, it has none (and uses a native store), or there is no
 * substitute. */
const char *system_ca_file(const char *default_file, const char *default_dir);

#endif
