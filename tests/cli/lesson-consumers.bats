#!/usr/bin/env bats
# The lessons on consumers, as the owner of a lab takes them.
# bats file_tags=slow

load common
load lessons

setup_file()
{
	lab_start
}

@test "lesson groups" {
	take groups
}

@test "lesson offsets" {
	take offsets
}

@test "lesson share-groups" {
	take share-groups
}

@test "lesson no-keys" {
	take no-keys
}

@test "lesson lag" {
	take lag
}

@test "lesson auto-commit" {
	take auto-commit
}

@test "lesson ask_doctor" {
	take ask_doctor
}
