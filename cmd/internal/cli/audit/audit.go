package audit

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/audit"
	"github.com/moldau/moldau/cmd/internal/node/auditlog"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/clikit"
)

// Command returns the audit command.
func Command(a *clikit.App) *cobra.Command {
	topic, after := "", ""
	verify := &cobra.Command{
		Use: "verify FILE... | --topic NAME", Short: "Verify that no line of an audit log was modified or removed",
		Long: `Verify the hash chain of an audit log (moldau.audit.file or moldau.audit.topic). This
detects modified and removed lines. For a rotated log, list all files, oldest first.

Lines that were removed from the end can be detected only through the last hash. Store
that hash elsewhere and compare it.`,
		Example: "  moldau audit verify audit.jsonl.1 audit.jsonl\n  moldau audit verify --topic audit",
		RunE: func(_ *cobra.Command, args []string) error {
			if (topic == "") == (len(args) == 0) {
				return clikit.Usagef("either files or --topic is required")
			}
			if topic != "" {
				return verifyTopic(a, topic)
			}
			var files []io.Reader
			for _, name := range args {
				file, err := os.Open(name)
				if err != nil {
					return err
				}
				defer file.Close()
				files = append(files, file)
			}
			v, err := audit.Verify(io.MultiReader(files...), after)
			if err != nil {
				return fmt.Errorf("%s: %w", strings.Join(args, ", "), err)
			}
			if a.JSON() {
				return a.PrintJSON(map[string]any{"lines": v.Lines, "lastHash": v.Last})
			}
			a.Printlnf("verified %d lines; the last hash is %s", v.Lines, v.Last)
			return nil
		},
	}
	verify.Flags().StringVar(&topic, "topic", "", "verify the topic to which nodes copy their audit logs")
	verify.Flags().StringVar(&after, "after", "", "hash of the line that precedes the first file")
	return clikit.Parent("audit", "Verify audit logs", verify)
}

// verifyTopic verifies the hash chain of each node in an audit topic.
func verifyTopic(a *clikit.App, topic string) error {
	ctx, stop := clikit.Interruptible()
	defer stop()
	client, err := a.Dial(ctx, admin.Bounded())
	if err != nil {
		return err
	}
	defer client.Close()
	expires := hasRetention(ctx, client, topic)
	starts := map[string]string{} // the hash of each node's last expired line
	hasExpired, isFirst := false, true
	chains, nodes := map[string]*audit.Verified{}, []string(nil)
	var broken error
	if _, err := auditlog.ReadTopic(ctx, client, topic, 1<<62, func(r *kgo.Record) {
		node := string(r.Key)
		if isFirst {
			hasExpired, isFirst = expires && r.Offset > 0, false
		}
		if chains[node] == nil {
			if hasExpired {
				starts[node], _ = audit.Hashes(r.Value)
			}
			chains[node], nodes = &audit.Verified{Last: starts[node]}, append(nodes, node)
		}
		if err := chains[node].Take(r.Value); err != nil && broken == nil {
			broken = fmt.Errorf("topic %s, offset %d, node %s: %w", topic, r.Offset, clikit.Printable(node), err)
		}
	}); err != nil {
		return err
	}
	if broken != nil {
		return broken
	}
	if a.JSON() {
		out := []map[string]any{}
		for _, node := range nodes {
			out = append(out, map[string]any{"node": node, "lines": chains[node].Lines, "lastHash": chains[node].Last})
			if starts[node] != "" {
				out[len(out)-1]["afterHash"] = starts[node]
			}
		}
		return a.PrintJSON(out)
	}
	for _, node := range nodes {
		a.Printlnf("node %s: verified %d lines; the last hash is %s", clikit.Printable(node), chains[node].Lines, chains[node].Last)
		if starts[node] != "" {
			const format = "node %s: the topic no longer has the lines up to the hash %s"
			a.Printlnf(format, clikit.Printable(node), clikit.Printable(starts[node]))
		}
	}
	if len(nodes) == 0 {
		a.Printlnf("topic %s has no audit lines", topic)
	}
	return nil
}

// hasRetention reports whether a topic is known to delete old records. In any other topic, a missing start is a fault.
func hasRetention(ctx context.Context, client *kgo.Client, topic string) bool {
	described, _ := kadm.NewClient(client).DescribeTopicConfigs(ctx, topic)
	configs, _ := described.On(topic, nil)
	return slices.ContainsFunc(configs.Configs, func(c kadm.Config) bool {
		isLimit := c.Key == "retention.ms" || c.Key == "retention.bytes"
		return isLimit && c.MaybeValue() != "-1"
	})
}
