package dump

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/broker/dump"
	"github.com/moldau/moldau/disk/osfs"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/security/masterkey"
)

// Command returns the dump command.
func Command(a *clikit.App) *cobra.Command {
	var opt dump.Options
	var decoder string
	var keys []string
	c := &cobra.Command{
		Use: "dump FILE...", Short: "Print log segments, indexes, snapshots and checkpoints", Args: cobra.MinimumNArgs(1),
		Long: "Print files from a log directory: segments, indexes, producer snapshots, metadata\nsnapshots and checkpoints. This is the equivalent of kafka-dump-log.sh.\n\n" +
			"The file name determines the file type. With --format json, each line is a JSON object.",
	}
	c.Flags().BoolVar(&opt.SkipRecords, "skip-records", false, "print only the batch headers of a segment")
	c.Flags().StringVar(&decoder, "decoder", string(dump.DecoderAuto), "record decoder: auto, none, metadata, offsets, transactions or share-state")
	c.Flags().StringSliceVar(&keys, "keys", nil, "URL of the master key that decrypts the records, as in moldau.encryption.key")
	c.Flags().StringVar(&opt.KeyRing, "key-ring", "", "the node's moldau.keyring file (default: the file in the same log directory)")
	c.RunE = func(_ *cobra.Command, names []string) (err error) {
		if opt.MasterKey, err = masterkey.Open(keys); err != nil {
			return clikit.Usagef("invalid value for --keys: %v", err)
		}
		opt.Decoder = dump.Decoder(decoder)
		if a.JSON() {
			opt.Format = dump.JSON
		}
		fs := osfs.New()
		var failed []error
		for _, name := range names {
			path, err := filepath.Abs(name)
			if err == nil {
				var info vfs.Info
				if info, err = fs.Stat(path); err == nil && info.Dir {
					err = errors.New("is a directory: specify files, such as DIRECTORY/*.log")
				}
			}
			if err != nil {
				failed = append(failed, fmt.Errorf("dump %s: %w", name, admin.Cause(err)))
				continue
			}
			if err := dump.File(a.Out, fs, path, opt); err != nil {
				failed = append(failed, err)
			}
		}
		if len(failed) > 1 {
			return fmt.Errorf("%d of %d files: %w", len(failed), len(names), errors.Join(failed...))
		}
		return errors.Join(failed...)
	}
	return c
}
