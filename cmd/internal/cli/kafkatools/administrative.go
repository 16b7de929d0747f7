package kafkatools

import (
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/acls"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/clientmetrics"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/cluster"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/configs"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/election"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/features"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/groups"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/quorum"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/reassign"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/records"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tokens"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/topics"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/transactions"
)

// administrativeTools returns the tools that manage a cluster through administrative requests.
func administrativeTools() []tool.Tool {
	return []tool.Tool{
		topics.Tool(), configs.Tool(), acls.Tool(), tokens.Tool(), clientmetrics.Tool(),
		groups.Tool(), groups.ConsumerTool(), groups.ShareTool(), groups.StreamsTool(), groups.ApplicationResetTool(),
		records.DeleteTool(), records.OffsetsTool(), reassign.Tool(), election.Tool(), transactions.Tool(),
		cluster.Tool(), cluster.VersionsTool(), cluster.LogDirsTool(), features.Tool(), quorum.Tool(),
	}
}
