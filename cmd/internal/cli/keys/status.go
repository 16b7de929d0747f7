package keys

import (
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/protocol/encryption"
)

// report is the JSON form of the status.
type report struct {
	encryption.Status
	// Logs has an entry for each broker that is in service.
	Logs map[int32]encryption.Logs `json:"logs"`
}

func statusCommand(a *clikit.App) *cobra.Command {
	c := &cobra.Command{
		Use: "status", Short: "Show the keys, and the records that are not encrypted", Args: cobra.NoArgs,
		Long: `Show the keys, and the records that are not encrypted.

If the cluster is older than its encryption, the brokers read their logs to count those records.
That takes a while the first time after a broker has started.`,
	}
	noScan := c.Flags().Bool("no-scan", false, "show the result of the latest scan instead of reading the logs")
	c.RunE = func(*cobra.Command, []string) error {
		return withSession(a, func(s *session) (err error) {
			var r report
			if r.Status, err = s.status(); err == nil && r.State == encryption.On {
				r.Logs, err = s.logs(!*noScan)
			}
			return a.Print(r, err, func() error { return r.print(a) })
		})
	}
	return c
}

// logs returns the state of the brokers' logs. It does not wait for a rewrite.
func (s *session) logs(scan bool) (map[int32]encryption.Logs, error) {
	all, running, err := s.pollLogs(false)
	if err != nil || running || !scan {
		return all, err
	}
	return s.awaitLogs("scanning", true)
}

func (r *report) print(a *clikit.App) error {
	a.Printlnf("encryption: %s", r.State)
	if r.State == encryption.On {
		a.Printlnf("key ring: version %d", r.Version)
		a.Printlnf("master key: %s, since %s", clikit.Printable(r.MasterKey), time.UnixMilli(r.RotatedMs).UTC().Format(time.RFC3339))
		printRetired(a, &r.Status)
	}
	for _, reason := range r.Waiting {
		a.Printlnf("waiting: %s", clikit.Printable(reason))
	}
	for _, x := range r.Shredded {
		a.Printlnf("shredded topic %s (%s): %s", x.Topic, x.ID, clikit.Printable(describeShredded(x)))
	}
	if len(r.Nodes) == 0 {
		return nil
	}
	var rows [][]string
	topics := map[string]int64{}
	for _, n := range r.Nodes {
		rows = append(rows, []string{clikit.Itoa(n.ID), clikit.Itoa(n.Version), n.MasterKey, r.plain(n)})
		for topic, bytes := range r.Logs[n.ID].PlainTopics {
			topics[topic] += bytes
		}
	}
	a.Printlnf("")
	if err := a.Table([]string{"NODE", "KEY-RING", "METADATA-MASTER-KEY", "UNENCRYPTED"}, rows); err != nil || len(topics) == 0 {
		return err
	}
	rows = nil
	for _, topic := range clikit.SortedKeys(topics) {
		rows = append(rows, []string{topic, clikit.FormatSize(topics[topic])})
	}
	a.Printlnf("")
	err := a.Table([]string{"TOPIC", "UNENCRYPTED"}, rows)
	a.Printlnf("\nrun 'moldau keys rewrite' to encrypt these records")
	return err
}

// plain describes the unencrypted records of a node.
func (r *report) plain(n encryption.Node) string {
	logs, inService := r.Logs[n.ID]
	switch {
	case !n.Broker:
		return ""
	case r.State != encryption.On:
		return "all records"
	case !inService && !r.Mixed:
		return clikit.FormatSize(0)
	case !inService:
		return "unknown: the broker is offline"
	case logs.Running:
		return "unknown: " + clikit.FormatSize(logs.DoneBytes) + " of " + clikit.FormatSize(logs.TotalBytes) + " processed"
	case logs.Error != "":
		return "unknown: " + logs.Error
	case !logs.Scanned:
		return "unknown: not scanned"
	case r.Mixed && logs.UncheckedTieredBytes > 0:
		return clikit.FormatSize(logs.PlainBytes) + ", and up to " +
			clikit.FormatSize(logs.UncheckedTieredBytes) + " in tiered storage"
	}
	return clikit.FormatSize(logs.PlainBytes)
}

func printRetired(a *clikit.App, s *encryption.Status) {
	if len(s.RetiredMasterKeys) == 0 {
		return
	}
	note := "no longer needed"
	if !complete(s) {
		note = "keep them for now"
	}
	a.Printlnf("retired master keys (%s): %s", note, clikit.Printable(strings.Join(s.RetiredMasterKeys, ", ")))
}

func describeShredded(x encryption.Shredded) string {
	switch x.State {
	case encryption.Dropped:
		return "unreadable once these master keys are destroyed: " + strings.Join(x.Destroy, ", ")
	case encryption.NeedsMasterKey:
		return "still recoverable with the current master key; add a new master key, and run 'moldau keys rotate'"
	}
	return x.State
}
