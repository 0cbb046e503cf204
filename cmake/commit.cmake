# Writes the header OUTPUT, which defines KAVKA_COMMIT, unless it is up to date:
#
#   cmake -DOUTPUT=FILE -P commit.cmake
#
# `git archive` expands the placeholder (see .gitattributes), so an exported tree knows its commit.
set(commit "$Format:%H$")
cmake_path(GET CMAKE_CURRENT_LIST_DIR PARENT_PATH top)
if(EXISTS ${top}/.git)
	execute_process(COMMAND git -C ${top} rev-parse HEAD OUTPUT_VARIABLE commit ERROR_QUIET)
endif()
if(commit MATCHES "^[0-9a-f]+\n?$")
	string(SUBSTRING ${commit} 0 8 commit)
else()
	set(commit unknown)
endif()
file(CONFIGURE OUTPUT ${OUTPUT} CONTENT "#define KAVKA_COMMIT \"${commit}\"\n")
