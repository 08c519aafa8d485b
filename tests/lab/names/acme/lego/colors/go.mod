module gitlab.com/greyxor/slogor

// Go refuses a dependency that asks for a newer version than lego's own go.mod.
go 1.25
