package kafkatools

import (
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/cub"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/dumplog"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/server"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/shell"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/storage"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
)

// localTools returns the tools that start processes, wait for them, or read a node's files.
func localTools() []tool.Tool {
	return append(server.Tools(All), storage.Tool(), dumplog.Tool(), shell.Tool(), cub.Tool())
}
