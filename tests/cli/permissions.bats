#!/usr/bin/env bats
# The rights that each command needs, and names when it is denied. The table is in permissions.py.
# bats file_tags=slow

load common

setup_file()
{
	use_tools
}

@test "a denial names only the rights and resources that the job needs" {
	improvement
	python3 -B "$BATS_TEST_DIRNAME/permissions.py" 3>&-
}
