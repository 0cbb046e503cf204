# Installation and packages, and what is generated from the option tables: manual and completions.
#
#	cmake --install BUILD --prefix /usr	binary, links, manual, completions, systemd unit
#	cpack -G DEB			the Debian package (in the build directory)
#	cmake --build BUILD -t image	BUILD/kavka-image.tar, for docker load and the like
#	cmake --build BUILD -t tools		BUILD/bin-kafka/ with Apache's names, for tests
include(GNUInstallDirs)

# ---- Links -----------------------------------------------------------------------------------
set(tools_dir ${CMAKE_BINARY_DIR}/bin-kafka)
add_custom_target(tools
	COMMAND ${CMAKE_COMMAND} -E make_directory ${tools_dir}
	COMMAND ${CMAKE_COMMAND} -E create_symlink $<TARGET_FILE:kavka> ${tools_dir}/kavka
	COMMAND ${CMAKE_COMMAND} -DKAVKA=$<TARGET_FILE:kavka> -DBIN_DIR=${tools_dir}
		-P ${CMAKE_SOURCE_DIR}/cmake/links.cmake
	DEPENDS kavka VERBATIM)

# ---- Manual ----------------------------------------------------------------------------------
# man/kavka-NAME.1.in with its @OPTIONS@ from the table of the command.
set(man_dir ${CMAKE_BINARY_DIR}/man)
file(MAKE_DIRECTORY ${man_dir})
file(GLOB man_templates CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/man/*.in)
set(man_pages)
foreach(template ${man_templates})
	get_filename_component(page ${template} NAME_WLE)
	set(generate $<TARGET_FILE:kavka> help --template ${template})
	if(page MATCHES "^kavka-([a-z-]+)\\.1$")
		list(APPEND generate --man ${CMAKE_MATCH_1})
	elseif(page MATCHES "\\.5$")
		list(APPEND generate --man-configs)
	else()
		list(APPEND generate --man-commands)
	endif()
	add_custom_command(OUTPUT ${man_dir}/${page}
		COMMAND ${generate} > ${man_dir}/${page}
		DEPENDS kavka ${template} VERBATIM)
	list(APPEND man_pages ${man_dir}/${page})
endforeach()

# ---- Completions -----------------------------------------------------------------------------
set(completion_dir ${CMAKE_BINARY_DIR}/completions)
file(MAKE_DIRECTORY ${completion_dir})
foreach(shell bash zsh fish)
	add_custom_command(OUTPUT ${completion_dir}/${shell}
		COMMAND $<TARGET_FILE:kavka> completion ${shell} > ${completion_dir}/${shell}
		DEPENDS kavka VERBATIM)
endforeach()
add_custom_target(docs ALL DEPENDS ${man_pages} ${completion_dir}/bash ${completion_dir}/zsh
	${completion_dir}/fish)

# ---- Installation ----------------------------------------------------------------------------
install(TARGETS kavka RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})
foreach(page ${man_pages})
	string(REGEX MATCH "[0-9]$" section ${page})
	install(FILES ${page} DESTINATION ${CMAKE_INSTALL_MANDIR}/man${section})
endforeach()

set(bash_dir ${CMAKE_INSTALL_DATADIR}/bash-completion/completions)
set(fish_dir ${CMAKE_INSTALL_DATADIR}/fish/vendor_completions.d)
install(FILES ${completion_dir}/bash DESTINATION ${bash_dir} RENAME kavka)
install(FILES ${completion_dir}/fish DESTINATION ${fish_dir} RENAME kavka.fish)
install(FILES ${completion_dir}/zsh DESTINATION ${CMAKE_INSTALL_DATADIR}/zsh/vendor-completions
	RENAME _kavka)
install(CODE "
	set(KAVKA \"$<TARGET_FILE:kavka>\")
	set(root \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}\")
	set(BIN_DIR \"\${root}/${CMAKE_INSTALL_BINDIR}\")
	set(MAN_DIR \"\${root}/${CMAKE_INSTALL_MANDIR}/man1\")
	set(BASH_DIR \"\${root}/${bash_dir}\")
	set(FISH_DIR \"\${root}/${fish_dir}\")
	include(\"${CMAKE_SOURCE_DIR}/cmake/links.cmake\")")

# The unit names files by their full paths, so it is made when the prefix is known. Configuration
# of /usr is in /etc.
install(CODE "
	if(CMAKE_INSTALL_PREFIX STREQUAL \"/usr\")
		set(etc /etc)
	else()
		set(etc \${CMAKE_INSTALL_PREFIX}/etc)
	endif()
	set(KAVKA_UNIT_BINARY \${CMAKE_INSTALL_PREFIX}/${CMAKE_INSTALL_BINDIR}/kavka)
	set(KAVKA_UNIT_CONFIG \${etc}/kavka/server.properties)
	configure_file(${CMAKE_SOURCE_DIR}/cmake/kavka-broker.service.in
		${CMAKE_BINARY_DIR}/kavka-broker.service @ONLY)
	file(INSTALL ${CMAKE_BINARY_DIR}/kavka-broker.service
		DESTINATION \${CMAKE_INSTALL_PREFIX}/lib/systemd/system)
	if(NOT EXISTS \"\$ENV{DESTDIR}\${etc}/kavka/server.properties\")
		file(INSTALL ${CMAKE_SOURCE_DIR}/cmake/server.properties DESTINATION \${etc}/kavka)
	endif()")
install(FILES ${CMAKE_SOURCE_DIR}/LICENSE ${CMAKE_SOURCE_DIR}/README.md
	DESTINATION ${CMAKE_INSTALL_DOCDIR})
install(DIRECTORY ${CMAKE_SOURCE_DIR}/docs DESTINATION ${CMAKE_INSTALL_DOCDIR})

# ---- The container image ---------------------------------------------------------------------
add_custom_target(image
	COMMAND ${CMAKE_SOURCE_DIR}/packaging/image/make ${CMAKE_BINARY_DIR}/kavka-image.tar
		${PROJECT_VERSION} $<TARGET_FILE:kavka>
	DEPENDS kavka VERBATIM)

# ---- The Debian package ----------------------------------------------------------------------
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
	list(APPEND CPACK_DEBIAN_PACKAGE_CONTROL_EXTRA ${CMAKE_SOURCE_DIR}/cmake/deb/${file})
endforeach()
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)
set(CPACK_PRE_BUILD_SCRIPTS ${CMAKE_SOURCE_DIR}/cmake/deb/stage.cmake)
set(CPACK_POST_BUILD_SCRIPTS ${CMAKE_SOURCE_DIR}/cmake/deb/size.cmake)
set(CPACK_COMPONENTS_ALL "")
include(CPack)
