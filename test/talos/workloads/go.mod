module ichor/workloads

go 1.27.0
