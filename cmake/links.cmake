# Creates the links with Apache's tool names, which `kavka help --links` prints from the command
# table. A script, because the list exists only after the build.
#
#	KAVKA				the command that runs the binary
#	BIN_DIR				optional: gets a link to its kavka for each name
#	SCRIPT_DIR			optional: the templates for names that end in .sh, which
#					are then separate files, because courses edit them
#	MAN_DIR, BASH_DIR, FISH_DIR	optional: get links to the manual pages and completions
execute_process(COMMAND ${KAVKA} help --links OUTPUT_VARIABLE rows COMMAND_ERROR_IS_FATAL ANY)
string(REGEX MATCHALL "[^\n]+" rows "${rows}")
foreach(row ${rows})
	string(REPLACE " " ";" fields "${row}")
	list(POP_FRONT fields link command)
	if(BIN_DIR AND SCRIPT_DIR AND link MATCHES "(.*)\\.sh$")
		set(tool ${CMAKE_MATCH_1})
		set(template "${SCRIPT_DIR}/${link}")
		if(NOT EXISTS "${template}")
			set(template "${SCRIPT_DIR}/tool.sh.in")
		endif()
		file(REMOVE "${BIN_DIR}/${link}") # earlier releases installed a link
		configure_file("${template}" "${BIN_DIR}/${link}" @ONLY FILE_PERMISSIONS OWNER_READ
			OWNER_WRITE OWNER_EXECUTE GROUP_READ GROUP_EXECUTE WORLD_READ WORLD_EXECUTE)
	elseif(BIN_DIR)
		file(CREATE_LINK kavka "${BIN_DIR}/${link}" SYMBOLIC)
	endif()
	if(command AND MAN_DIR)
		file(CREATE_LINK kavka-${command}.1 "${MAN_DIR}/${link}.1" SYMBOLIC)
		# bash and fish load completions from a file named after the command.
		file(CREATE_LINK kavka "${BASH_DIR}/${link}" SYMBOLIC)
		file(CREATE_LINK kavka.fish "${FISH_DIR}/${link}.fish" SYMBOLIC)
	endif()
endforeach()
