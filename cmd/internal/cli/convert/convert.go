// Package convert implements "moldau import" and "moldau export-to-kafka", which convert the
// directories of a stopped node.
package convert

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/broker"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/cmd/internal/cli/start"
	"github.com/moldau/moldau/disk/object/storeurl"
	"github.com/moldau/moldau/disk/osfs"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/security/masterkey"
)

// lanes is the number of partitions that are converted concurrently.
const lanes = 8

// options holds the flags that both commands have.
type options struct {
	config string
	set    []string
	env    bool
	check  bool
}

func (o *options) add(c *cobra.Command) {
	f := c.Flags()
	f.StringVar(&o.config, "config", "", "the node's server.properties file")
	f.BoolVar(&o.env, "env", false, "also read properties from KAFKA_* environment variables, like the Apache Kafka container image")
	f.StringArrayVar(&o.set, "set", nil, "set a broker property, as name=value (repeatable)")
	f.BoolVar(&o.check, "check", false, "only report what would be done, and what cannot be converted")
}

// ImportCommand returns the import command.
func ImportCommand(a *clikit.App) *cobra.Command {
	var o options
	var mixed bool
	c := &cobra.Command{
		Use: "import", Short: "Convert the data directories of a stopped Apache Kafka node", Args: cobra.NoArgs,
		Long: `Convert the data directories of a stopped Apache Kafka node in place. The cluster must use
KRaft and Kafka 3.3 or later. Topics, records, offsets, groups, transactions, configurations,
users and ACLs are kept.

Stop all nodes, run this command on each, and then start each with 'moldau start' and the
same properties. The command changes nothing if it finds something that it cannot convert.
If it is interrupted, run it again.

With --mixed (preview), the command converts one broker of a running Kafka 4.3 or 4.4
cluster. Only that broker must be stopped. When all brokers run Moldau, stop and import
only the controllers, without --mixed. Then run 'moldau cluster finalize'.`,
		Example: `  moldau import --config server.properties --check
  moldau import --config server.properties
  moldau import --config server.properties --mixed`,
	}
	o.add(c)
	c.Flags().BoolVar(&mixed, "mixed", false, "convert one broker, which stays in its Kafka cluster (preview)")
	c.RunE = func(*cobra.Command, []string) error {
		if mixed {
			o.set = append(o.set, config.MixedProperty+"=true")
		}
		return o.run(a, "import", broker.Import, func(r *broker.ConversionReport) string {
			size := fmt.Sprintf("%s with %s and %s", clikit.Count(r.Replicas, "replica"), clikit.Count(int(r.Bytes), "byte"), clikit.Count(r.Gaps, "offset gap"))
			switch {
			case r.Unchanged:
				return "already belongs to Moldau"
			case o.check:
				return "can be imported: " + size
			}
			return "is imported: " + size
		})
	}
	return c
}

// ExportCommand returns the export-to-kafka command.
func ExportCommand(a *clikit.App) *cobra.Command {
	var o options
	var save, saved string
	var decrypt bool
	c := &cobra.Command{
		Use: "export-to-kafka", Short: "Convert the data directories of a stopped node for Apache Kafka", Args: cobra.NoArgs,
		Long: `Convert the data directories of a stopped node in place, so that Apache Kafka can start on
them. All nodes must have shut down cleanly. An imported cluster gets back its metadata.version
and needs Kafka 4. Any other cluster needs Kafka 4.4. Each replica of a tiered topic
downloads all of its records.

If the cluster has several nodes, first run the command with --save-metadata on each voter.
Collect the files in one directory, and then run the command with --metadata on each node.

A broker in a Kafka cluster needs neither flag, and the other nodes keep running.

The command changes nothing if it finds something that it cannot convert. If it is
interrupted, run it again. It also undoes the import of a node that has not started.`,
		Example: `  moldau export-to-kafka --config server.properties
  moldau export-to-kafka --config server.properties --save-metadata voters
  moldau export-to-kafka --config server.properties --metadata voters`,
	}
	o.add(c)
	c.Flags().StringVar(&save, "save-metadata", "", "only write this voter's metadata to a file in this directory")
	c.Flags().StringVar(&saved, "metadata", "", "directory with the saved metadata of all voters")
	c.Flags().BoolVar(&decrypt, "decrypt", false, "allow the export to store encrypted data as plaintext")
	c.RunE = func(*cobra.Command, []string) error {
		if save != "" && saved != "" {
			return clikit.Usagef("--save-metadata and --metadata cannot be used together")
		}
		export := func(c broker.Conversion) (_ *broker.ConversionReport, err error) {
			if decrypt {
				if c.MasterKey, err = masterkey.Open(c.Settings.EncryptionKeys); err != nil {
					return nil, fmt.Errorf("invalid moldau.encryption.key: %w", err)
				}
			}
			if url := c.Settings.StoreURL; url != "" && save == "" && c.Settings.IsBroker {
				if c.Store, err = storeurl.Open(context.Background(), url); err != nil {
					return nil, fmt.Errorf("invalid moldau.store.url: %w", err)
				}
			}
			if save == "" {
				return broker.Export(c, saved)
			}
			if !o.check {
				if err := os.MkdirAll(save, 0o700); err != nil { // the metadata contains SCRAM credentials
					return nil, err
				}
			}
			return broker.SaveMetadata(c, save)
		}
		return o.run(a, "export", export, func(r *broker.ConversionReport) string {
			switch {
			case r.Unchanged:
				return "already belongs to Apache Kafka"
			case o.check:
				return "can be exported"
			case save != "":
				return "has saved its metadata in " + save
			}
			return "is exported"
		})
	}
	return c
}

// run runs a conversion and prints its report. outcome completes a sentence about the node.
func (o *options) run(a *clikit.App, verb string, convert func(broker.Conversion) (*broker.ConversionReport, error), outcome func(*broker.ConversionReport) string) error {
	if o.config == "" && !o.env {
		return clikit.Usagef("--config is required: specify the node's server.properties file")
	}
	settings, warnings, err := start.Settings(o.config, o.env, o.set)
	if err != nil {
		return err
	}
	r, err := convert(broker.Conversion{FS: osfs.New(), Clock: sysclock.New(), Entropy: sysclock.Entropy{}, Settings: settings, Check: o.check, Lanes: lanes})
	if err != nil && !errors.Is(err, broker.ErrNotConvertible) {
		return fmt.Errorf("cannot %s node %d: %w", verb, settings.NodeID, err)
	}
	r.Warnings = slices.Insert(r.Warnings, 0, warnings...)
	if a.JSON() {
		if err := a.PrintJSON(r); err != nil {
			return err
		}
	} else {
		for _, text := range r.Warnings {
			fmt.Fprintln(a.Err, "warning:", clikit.Printable(text))
		}
		for _, text := range r.Problems {
			fmt.Fprintln(a.Err, "problem:", clikit.Printable(text))
		}
		if err == nil {
			a.Printlnf("node %d of cluster %s %s", r.NodeID, clikit.Printable(r.ClusterID), outcome(r))
		}
	}
	if err != nil {
		return fmt.Errorf("cannot %s node %d because of %s; nothing was changed", verb, r.NodeID, clikit.Count(len(r.Problems), "problem"))
	}
	return nil
}
