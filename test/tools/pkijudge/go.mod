module ichor/pkijudge

go 1.26.0
