module idle

go 1.27
