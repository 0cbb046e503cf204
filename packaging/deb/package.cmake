# The Debian package: `cpack` in the build directory. It uses the libraries of the system.
set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_NAME kavka)
set(CPACK_PACKAGE_CONTACT "The kavka authors <kavka@localhost>")
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "Apache Kafka's tools and broker in one small program")
set(CPACK_PACKAGE_DESCRIPTION "kavka implements Apache Kafka's protocol. It provides a broker that
starts in milliseconds, and commands under Apache's names (kafka-topics,
kafka-console-producer, kafka-console-consumer, kafka-consumer-groups,
kafka-storage) that work with any Kafka cluster.")
set(CPACK_PACKAGING_INSTALL_PREFIX /usr)
set(CPACK_STRIP_FILES ON)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_SECTION net)
set(CPACK_DEBIAN_PACKAGE_PRIORITY optional)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
# OpenSSL is loaded when TLS or SCRAM is asked for, which the tool that finds libraries cannot see.
set(CPACK_DEBIAN_PACKAGE_DEPENDS "adduser, debconf, libssl3")
# Loaded when they are needed: see lib/base/lazy.h.
set(CPACK_DEBIAN_PACKAGE_RECOMMENDS
	"libmicrohttpd12, libreadline8, libcurl4, libgssapi-krb5-2, libjq1")
string(APPEND CPACK_DEBIAN_PACKAGE_RECOMMENDS ", libyaml-0-2, libpq5, ca-certificates")
set(CPACK_DEBIAN_PACKAGE_SUGGESTS bash-completion)
# Packages that bring commands of the same names.
set(CPACK_DEBIAN_PACKAGE_CONFLICTS "kafka, confluent-kafka, confluent-server")
set(CPACK_DEBIAN_PACKAGE_CONTROL_EXTRA)
foreach(file config templates conffiles postinst prerm postrm)
	list(APPEND CPACK_DEBIAN_PACKAGE_CONTROL_EXTRA ${CMAKE_CURRENT_LIST_DIR}/${file})
endforeach()
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)
set(CPACK_PRE_BUILD_SCRIPTS ${CMAKE_CURRENT_LIST_DIR}/stage.cmake)
set(CPACK_POST_BUILD_SCRIPTS ${CMAKE_CURRENT_LIST_DIR}/size.cmake)
set(CPACK_COMPONENTS_ALL "")
include(CPack)
