package keys

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/protocol/encryption"
)

func rotateCommand(a *clikit.App) *cobra.Command {
	c := &cobra.Command{
		Use: "rotate", Short: "Rotate the ring key, the master key or topic keys", Args: cobra.NoArgs,
		Long: `Rotate the ring key, and protect it with the newest master key. No records are rewritten.

With --topic or --all-topics, the command instead gives topics new keys for their new records.
'moldau keys rewrite' applies those keys to the existing records.`,
		Example: "  moldau keys rotate\n  moldau keys rotate --topic orders",
	}
	topic := c.Flags().String("topic", "", "rotate the key of this topic")
	all := c.Flags().Bool("all-topics", false, "rotate the keys of all topics")
	c.MarkFlagsMutuallyExclusive("topic", "all-topics")
	dryRun := clikit.DryRunFlag(c)
	c.RunE = func(*cobra.Command, []string) error {
		operation, what := encryption.RotateRing, "the ring key"
		if *all {
			operation, what = encryption.RotateTopics, "the keys of all topics"
		} else if c.Flags().Changed("topic") {
			operation, what = encryption.RotateTopic, "the key of topic "+*topic
		}
		return withSession(a, func(s *session) error {
			status, err := s.change("the rotation", operation, *topic, *dryRun, complete)
			return a.Print(status, err, func() error {
				if *dryRun {
					a.Printlnf("would rotate %s", what)
					return nil
				}
				a.Printlnf("rotated %s", what)
				if operation == encryption.RotateRing {
					a.Printlnf("master key: %s", clikit.Printable(status.MasterKey))
					printRetired(a, &status)
				}
				return nil
			})
		})
	}
	return c
}

// change starts an operation on the key ring, and waits until done accepts the status.
func (s *session) change(what, operation, topic string, dryRun bool, done func(*encryption.Status) bool) (encryption.Status, error) {
	if status, err := s.status(); err != nil {
		return status, err
	}
	if err := s.start(s.brokers[0], operation, topic, dryRun); err != nil {
		return encryption.Status{}, err
	}
	return s.await(what, func(status *encryption.Status) bool { return dryRun || done(status) })
}

func shredCommand(a *clikit.App) *cobra.Command {
	c := &cobra.Command{
		Use: "shred TOPIC", Short: "Destroy the keys of a deleted topic", Args: cobra.ExactArgs(1),
		Long: `Destroy the keys of a deleted topic, so that no disk, snapshot or backup can reveal its records.

Delete the topic and give all nodes a new master key first. The command drops the topic's keys,
rotates to the new master key, and lists the old master keys. Shredding is complete when you
have destroyed those master keys. It cannot be undone.`,
		Example: "  moldau topic delete customer-42\n  moldau keys generate --add /etc/moldau/master.key\n  moldau keys shred customer-42",
	}
	dryRun := clikit.DryRunFlag(c)
	c.RunE = func(_ *cobra.Command, args []string) error {
		return withSession(a, func(s *session) error {
			shredded, err := s.shred(args[0], *dryRun)
			return a.Print(shredded, err, func() error {
				if *dryRun {
					a.Printlnf("would shred topic %s", args[0])
				}
				for _, x := range shredded {
					a.Printlnf("shredded topic %s (%s): %s", x.Topic, x.ID, clikit.Printable(describeShredded(x)))
				}
				return nil
			})
		})
	}
	return c
}

func (s *session) shred(topic string, dryRun bool) ([]encryption.Shredded, error) {
	of := func(status *encryption.Status) []encryption.Shredded {
		return slices.DeleteFunc(slices.Clone(status.Shredded), func(x encryption.Shredded) bool { return x.Topic != topic })
	}
	has := func(status *encryption.Status, state string) bool {
		return slices.ContainsFunc(of(status), func(x encryption.Shredded) bool { return x.State == state })
	}
	status, err := s.change("shredding", encryption.Shred, topic, dryRun, func(status *encryption.Status) bool {
		return status.PendingVersion == 0 && !has(status, encryption.Dropping)
	})
	if err != nil || dryRun {
		return []encryption.Shredded{}, err
	}
	if has(&status, encryption.NeedsMasterKey) {
		err = s.start(s.brokers[0], encryption.RotateRing, "", false)
	}
	if err == nil {
		status, err = s.await("shredding", complete)
	}
	if err == nil && has(&status, encryption.NeedsMasterKey) {
		err = fmt.Errorf("shredding is not complete: the keys of topic %s were dropped, but master key %s can recover them from old files and backups; "+
			"give all nodes a new master key, and run this command again", topic, status.MasterKey)
	}
	return of(&status), err
}

func rewriteCommand(a *clikit.App) *cobra.Command {
	c := &cobra.Command{
		Use: "rewrite", Short: "Encrypt existing records with the newest keys", Args: cobra.NoArgs,
		Long: `Encrypt the records that are not encrypted, or that use an older key of their topic.

The brokers rewrite their log segments and tiered objects while they serve clients. They keep to
log.cleaner.io.max.bytes.per.second. If you interrupt the command, run it again.`,
	}
	dryRun := clikit.DryRunFlag(c)
	c.RunE = func(*cobra.Command, []string) error {
		return withSession(a, func(s *session) (err error) {
			var r report
			if r.Status, err = s.status(); err == nil {
				err = s.rewrite(&r, *dryRun)
			}
			return a.Print(r, err, func() error {
				if *dryRun {
					a.Printlnf("would rewrite the logs of %s", clikit.Count(len(s.brokers), "broker"))
				} else {
					a.Printlnf("all records are encrypted with their topics' newest keys")
				}
				return nil
			})
		})
	}
	return c
}

// rewrite repeats rewrites until no record is left. A broker skips the records of open
// transactions, and a new replica may copy old records during a rewrite.
func (s *session) rewrite(r *report, dryRun bool) (err error) {
	for least, since := int64(-1), time.Now(); ; {
		for _, b := range s.brokers {
			if err := s.start(b, encryption.Rewrite, "", dryRun); err != nil {
				return fmt.Errorf("broker %d: %w", b.ID, err)
			}
		}
		if dryRun {
			return nil
		}
		if r.Logs, err = s.awaitLogs("rewriting", false); err != nil {
			return err
		}
		left, failure := r.left(s)
		if left == 0 && failure == nil {
			return r.offline()
		}
		if least < 0 || left < least {
			least, since = left, time.Now()
		} else if time.Since(since) > s.a.Timeout {
			return fmt.Errorf("the rewrite is not complete: %w", cmp.Or(failure, fmt.Errorf("%s are in open transactions or above the high watermark", clikit.FormatSize(left))))
		}
		s.progress("%s left", clikit.FormatSize(left))
		if err := s.pause(progressInterval / 4); err != nil {
			return err
		}
	}
}

// left returns the bytes that still need a rewrite, and the brokers' failures.
func (r *report) left(s *session) (bytes int64, err error) {
	for _, b := range s.brokers {
		logs := r.Logs[b.ID]
		if bytes += logs.OutdatedBytes + logs.UncheckedTieredBytes; logs.Error != "" {
			err = errors.Join(err, fmt.Errorf("broker %d: %s", b.ID, logs.Error))
		} else if !logs.Rewritten {
			err = errors.Join(err, fmt.Errorf("broker %d restarted during the rewrite", b.ID))
		}
	}
	return bytes, err
}

// offline returns an error if a broker did not take part.
func (r *report) offline() error {
	for _, n := range r.Nodes {
		if _, inService := r.Logs[n.ID]; n.Broker && !inService {
			return fmt.Errorf("broker %d is offline, so its logs were not rewritten; run the command again when it is back", n.ID)
		}
	}
	return nil
}
