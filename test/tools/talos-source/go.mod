module ichor/tools/talos-source

go 1.27.0

require github.com/siderolabs/talos v1.14.1
