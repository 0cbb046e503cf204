#!/usr/bin/env bats
# The lessons on consumers, as a student takes them with Apache's command lines.

load ../common
load ../lessons

setup_file()
{
	class_start
}

@test "student's lesson groups" {
	take groups
}

@test "student's lesson offsets" {
	take offsets
}

@test "student's lesson share-groups" {
	take share-groups
}

@test "student's lesson no-keys" {
	take no-keys
}

@test "student's lesson lag" {
	take lag
}

@test "student's lesson auto-commit" {
	take auto-commit
}

@test "student's lesson ask_doctor" {
	take ask_doctor
}
