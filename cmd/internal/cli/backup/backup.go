package backup

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/disk/object/storeurl"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/protocol/backupapi"
)

// Command returns the backup command.
func Command(a *clikit.App) *cobra.Command {
	return clikit.Parent("backup", "List, take, verify and restore backups", statusCommand(a), listCommand(a), nowCommand(a), verifyCommand(a), restoreCommand(a))
}

func statusCommand(a *clikit.App) *cobra.Command {
	c := &cobra.Command{Use: "status", Short: "Show the age of the newest backup", Args: cobra.NoArgs}
	c.RunE = func(*cobra.Command, []string) error {
		return a.WithAdmin(func(ctx context.Context, client *admin.Client) error {
			s, err := client.BackupStatus(ctx)
			return a.Print(s, err, func() error { printStatus(a, &s); return nil })
		})
	}
	return c
}

func printStatus(a *clikit.App, s *backupapi.Status) {
	switch {
	case !s.Enabled:
		a.Printlnf("backups are disabled (moldau.backup.enable)")
	case s.NewestWhole == nil:
		a.Printlnf("there is no whole backup")
	default:
		a.Printlnf("the newest whole backup is %s old (%s)", age(s.AgeMs), s.NewestWhole.Time())
	}
	if s.Enabled {
		a.Printlnf("broker %d takes a backup every %s", s.Coordinator, age(s.IntervalMs))
	}
	if len(s.EnabledBy) > 0 {
		a.Printlnf("restore points are kept for %s; the brokers %v have enabled backups", age(s.RetentionMs), s.EnabledBy)
	}
	switch {
	case s.VerifyError != "":
		a.Printlnf("a verification failed: %s", clikit.Printable(s.VerifyError))
	case s.VerifiedMs > 0:
		a.Printlnf("the last verification succeeded %s ago", age(time.Now().UnixMilli()-s.VerifiedMs))
	}
	if s.Newest != nil && s.Newest.Damaged {
		a.Printlnf("the newest backup (%s) is damaged; 'moldau backup verify' lists the lost offsets", s.Newest.Time())
		if s.NewestWhole != nil {
			a.Printlnf("the newest whole backup and all later ones do not expire, so the store grows; " +
				"to end that, put the lost objects back, or run 'moldau store rebuild' for their topics, and then run 'moldau backup now'")
		}
	}
	if s.UploadedBytes > 0 {
		a.Printlnf("the backup in progress has uploaded %s", clikit.FormatSize(s.UploadedBytes))
	}
	if s.Newest != nil && s.Newest.Partial {
		a.Printlnf("the newest backup (%s) is partial and has an older state of: %s", s.Newest.Time(), strings.Join(s.Missing, ", "))
	}
	if s.Error != "" {
		a.Printlnf("last error: %s", clikit.Printable(s.Error))
	}
	for _, topic := range s.Restoring {
		a.Printlnf("the restore of topic %s is not finished, and its restore point does not expire; if 'moldau backup restore' was interrupted, run it again", topic)
	}
	if s.RetentionPaused {
		a.Printlnf("retention is paused; to resume it, run: moldau config alter broker --delete moldau.retention.paused")
	}
}

// listed is the number of restore points that list prints without --all.
const listed = 20

func listCommand(a *clikit.App) *cobra.Command {
	var url, cluster string
	var all bool
	c := &cobra.Command{
		Use: "list", Short: "List the restore points", Args: cobra.NoArgs,
		Long: `List the restore points, oldest first. Pass a point's time to 'moldau start --restore URL --at TIME'.

With --store, the command reads the object store directly and needs no running cluster.`,
		Example: "  moldau backup list\n  moldau backup list --store s3://backups/prod --all",
	}
	c.Flags().StringVar(&url, "store", "", "URL of the object store to read, instead of asking a broker")
	c.Flags().StringVar(&cluster, "source-cluster", "", "ID of the cluster, if the store has the backups of several")
	c.Flags().BoolVarP(&all, "all", "a", false, fmt.Sprintf("list all restore points, instead of the oldest and the newest %d", listed-1))
	c.RunE = func(*cobra.Command, []string) error {
		if url == "" && cluster != "" {
			return clikit.Usagef("--source-cluster requires --store")
		}
		if url != "" {
			points, err := storedPoints(a, url, cluster)
			return a.Print(points, err, func() error { return printPoints(a, points, all) })
		}
		return a.WithAdmin(func(ctx context.Context, client *admin.Client) error {
			points, err := client.RestorePoints(ctx)
			return a.Print(points, err, func() error { return printPoints(a, points, all) })
		})
	}
	return c
}

func storedPoints(a *clikit.App, url, cluster string) ([]backupapi.Point, error) {
	ctx, stop := clikit.Interruptible()
	defer stop()
	ctx, cancel := context.WithTimeout(ctx, a.Timeout)
	defer cancel()
	store, err := storeurl.Open(ctx, url)
	if err == nil && cluster == "" {
		cluster, err = backupapi.FindCluster(ctx, store)
	}
	if err != nil {
		return nil, err
	}
	return backupapi.Points(ctx, store, cluster)
}

func printPoints(a *clikit.App, points []backupapi.Point, all bool) error {
	var rows [][]string
	for i, p := range points {
		if all || i == 0 || i > len(points)-listed {
			rows = append(rows, []string{clikit.Itoa(p.Sequence), p.Time(), age(time.Now().UnixMilli() - p.TimeMs), p.Kind()})
		}
	}
	if omitted := len(points) - len(rows); omitted > 0 {
		defer fmt.Fprintf(a.Err, "omitted %s; use --all to list them\n", clikit.Count(omitted, "restore point"))
	}
	return a.Table([]string{"NUMBER", "TIME", "AGE", "KIND"}, rows)
}

func nowCommand(a *clikit.App) *cobra.Command {
	var full bool
	c := &cobra.Command{
		Use: "now", Short: "Take a backup and wait until it is stored", Args: cobra.NoArgs,
		Long: `Take a backup and wait until it is stored. It contains everything that was acknowledged
before the command started. The command fails if the backup is partial or damaged.

--timeout limits each request, and not the backup.`,
	}
	c.Flags().BoolVar(&full, "full", false, "upload all logs again, instead of only their new records")
	c.RunE = func(*cobra.Command, []string) error {
		return withProgress(a, func(ctx context.Context, client *admin.Client, report func(string)) error {
			s, err := client.BackUpNow(ctx, full, func(s backupapi.Status) {
				report("uploaded " + clikit.FormatSize(s.UploadedBytes))
			})
			err = a.Print(s.Newest, err, func() error {
				a.Printlnf("stored a %s backup at %s", s.Newest.Kind(), s.Newest.Time())
				return nil
			})
			if err == nil && s.Newest.Damaged {
				return errors.New("the backup needs an object that is missing or corrupt: 'moldau backup verify' lists the lost offsets")
			}
			if err == nil && s.Newest.Partial {
				return fmt.Errorf("the backup has an older state of %s: 'moldau backup status' shows the cause", strings.Join(s.Missing, ", "))
			}
			return err
		})
	}
	return c
}

func verifyCommand(a *clikit.App) *cobra.Command {
	var at string
	c := &cobra.Command{
		Use: "verify", Short: "Check that a restore point can be restored", Args: cobra.NoArgs,
		Long: `Check that a restore point can be restored. A broker downloads everything that a restore
would, including tiered data, and verifies all checksums and offsets. It decrypts the backup
with the master key and the key ring in the store.

If objects are missing or corrupt, the cluster lists the restore points that need them as
damaged, and uploads the affected local logs again.

--timeout limits each request, and not the verification.`,
		Example: "  moldau backup verify\n  moldau backup verify --at -1h",
	}
	c.Flags().StringVar(&at, "at", "", "verify the newest restore point up to this time: a date, Unix milliseconds, or a duration such as -1h")
	c.RunE = func(*cobra.Command, []string) error {
		atMs, err := ParseAt(at)
		if err != nil {
			return err
		}
		return withProgress(a, func(ctx context.Context, client *admin.Client, report func(string)) error {
			points, err := client.RestorePoints(ctx)
			if err != nil {
				return err
			}
			point, err := backupapi.Newest(points, atMs)
			if err != nil {
				return err
			}
			v, err := client.VerifyBackup(ctx, point, func(v backupapi.Verification) {
				report("verified " + clikit.FormatSize(v.Bytes) + " of " + clikit.FormatSize(v.TotalBytes))
			})
			if err = a.Print(v, err, func() error { printVerification(a, &v); return nil }); err == nil && len(v.Problems) > 0 {
				return errors.New("the backup is damaged: take a new one with 'moldau backup now'; that cannot replace the objects of tiered topics")
			}
			return err
		})
	}
	return c
}

func printVerification(a *clikit.App, v *backupapi.Verification) {
	for _, problem := range v.Problems {
		a.Printlnf("%s", clikit.Printable(problem))
	}
	if v.Point.Partial {
		a.Printlnf("the backup is partial and has an older state of: %s", strings.Join(v.Missing, ", "))
	}
	if len(v.Problems) == 0 {
		a.Printlnf("the backup at %s is intact: %s, %s", v.Point.Time(), clikit.Count(v.Partitions, "partition"), clikit.FormatSize(v.Bytes))
	}
}

// ParseAt parses the value of an --at flag. It returns 0 if the value is empty.
func ParseAt(text string) (ms int64, err error) {
	if text == "" {
		return 0, nil
	}
	if ms, err = clikit.ParseTime(strings.TrimSpace(text), time.Now()); err != nil {
		return 0, clikit.Usagef("--at: %v", err)
	}
	return max(ms, 1), nil
}

// progressInterval is the interval between progress lines.
const progressInterval = 2 * time.Second

// withProgress runs an operation that may take longer than --timeout. Its report function prints
// the progress to the standard error.
func withProgress(a *clikit.App, run func(ctx context.Context, client *admin.Client, report func(string)) error) error {
	return a.WithAdmin(func(_ context.Context, client *admin.Client) error {
		ctx, stop := clikit.Interruptible()
		defer stop()
		return run(ctx, client, newReporter(a))
	})
}

func newReporter(a *clikit.App) func(string) {
	last := time.Now()
	return func(text string) {
		if time.Since(last) >= progressInterval {
			last = time.Now()
			fmt.Fprintln(a.Err, text)
		}
	}
}

func age(ms int64) string {
	d := time.Duration(max(ms, 0)) * time.Millisecond
	if d < time.Second {
		return d.String()
	}
	return d.Round(time.Second).String()
}
