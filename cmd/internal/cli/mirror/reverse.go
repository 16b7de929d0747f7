package mirror

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/cmd/internal/cli/consume"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/client/mirroring"
	"github.com/moldau/moldau/internal/client/mirroring/cutover"
	"github.com/moldau/moldau/internal/service"
)

func reverseCommand(a *clikit.App, def *service.Definition) *cobra.Command {
	c := &cobra.Command{
		Use: "reverse", Short: "Turn a former source into a mirror of the promoted topics", Args: cobra.NoArgs,
		Long: `Turn a former source into a mirror of the promoted topics.

--from is the cluster that was promoted, and --to is its former source, which must be
Moldau. The command makes the former source's topics read-only, saves the records that
only they have, and truncates those records. It carries over the configurations, groups
and ACLs. Then run a mirror with the same --from and --to. If the command is interrupted,
run it again.

The command waits until the former source's groups have no members. It fails if a group
that still has members would skip records.

A topic that the former source has deleted is recreated, and the mirror copies it back.

The records are saved in the format of 'moldau consume --format json', in a new file.`,
		Example: "  moldau mirror reverse --from standby:9092 --to primary:9092 --save lost-records",
	}
	f, dryRun := newClusterFlags(a, def, c, true), clikit.DryRunFlag(c)
	dir := c.Flags().String("save", ".", "directory for the records that only the former source has")
	name := c.Flags().String("name", "", `name of the mirror that will copy the topics (default "default")`)
	wait := c.Flags().Duration("wait", time.Minute, "maximum time to wait until the groups have no members")
	c.RunE = func(*cobra.Command, []string) error {
		return f.with(func(ctx context.Context, o *cutover.Operator) error {
			mirror := cmp.Or(*name, f.target["name"], "default")
			if err := mirroring.CheckName(mirror); err != nil {
				return clikit.Usagef("%v", err)
			}
			if err := f.selectSettings(ctx, o, o.Source, true); err != nil {
				return err
			}
			saved := &archive{dir: *dir}
			defer saved.close()
			if o.DryRun = *dryRun; !o.DryRun {
				if err := os.MkdirAll(*dir, 0o700); err != nil {
					return fmt.Errorf("create the directory for --save: %w", err)
				}
			}
			report := progress(a)
			result, err := o.Reverse(ctx, mirror, saved, *wait, func(reason string) { report("waiting, because " + reason) })
			if saved.file != nil {
				result.File = saved.file.Name()
			}
			if err != nil && result.File != "" {
				err = fmt.Errorf("%w; keep %s, which has saved records", err, result.File)
			}
			return a.Print(result, err, func() error { return printReversal(a, result, *dryRun) })
		})
	}
	return c
}

func printReversal(a *clikit.App, r cutover.Reversal, dryRun bool) error {
	var rows [][]string
	var saved int64
	for _, t := range r.Topics {
		rows, saved = append(rows, []string{t.Topic, clikit.Itoa(t.Saved), clikit.Itoa(t.Truncated)}), saved+t.Saved
	}
	err := a.Table([]string{"TOPIC", "SAVED", "TRUNCATED"}, rows)
	for _, t := range r.Topics {
		if t.Recreated != "" {
			a.Printlnf("%s topic %s to copy it from its start, because %s", verb(dryRun, "recreate", "recreated"), t.Topic, t.Recreated)
		}
	}
	printNotes(a, r.Clamped, r.Changes, r.Warnings, dryRun)
	if r.File != "" {
		a.Printlnf("the saved records are in %s", r.File)
	}
	if !dryRun {
		a.Printlnf("to copy the topics, start 'moldau mirror run' with the same --from and --to")
	}
	a.Printlnf("%s %s and %s %s", verb(dryRun, "reverse", "reversed"), clikit.Count(len(r.Topics), "topic"), strings.TrimPrefix(verb(dryRun, "save", "saved"), "would "), clikit.Count(int(saved), "record"))
	return err
}

// archive writes records to a new file, which it creates for the first record.
type archive struct {
	dir  string
	file *os.File
	out  *bufio.Writer
}

// Add implements cutover.Archive.
func (a *archive) Add(r *kgo.Record, undecided bool) (err error) {
	if a.file == nil {
		if a.file, err = os.CreateTemp(a.dir, "moldau-reverse-"+time.Now().UTC().Format("20060102T150405Z")+"-*.jsonl"); err != nil {
			return err
		}
		a.out = bufio.NewWriter(a.file)
	}
	return consume.WriteSaved(a.out, r, undecided)
}

// Commit implements cutover.Archive.
func (a *archive) Commit() error {
	if a.file == nil {
		return nil
	}
	err := a.out.Flush()
	if err == nil {
		err = a.file.Sync() // guarantee: the records are durable before the cluster truncates them
	}
	path, _ := filepath.Abs(a.dir) // after an error, opening the empty path fails
	for _, name := range []string{path, filepath.Dir(path)} {
		dir, failed := os.Open(name)
		if failed == nil {
			failed = errors.Join(dir.Sync(), dir.Close()) // guarantee: the file and a new directory are durable too
		}
		if name == path || !errors.Is(failed, os.ErrPermission) {
			err = errors.Join(err, failed)
		}
	}
	return err
}

func (a *archive) close() {
	if a.file != nil {
		_ = a.file.Close() // Commit has synced the records that were truncated
	}
}
