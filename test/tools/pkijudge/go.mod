module ichor/pkijudge

go 1.27.0
