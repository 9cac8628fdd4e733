module ichor/rig

go 1.27.0
