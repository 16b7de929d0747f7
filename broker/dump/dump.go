package dump

import (
	"errors"
	"fmt"
	"io"
	"path"
	"strings"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/disk/vfs"
)

// Format is the output format.
type Format string

const (
	// Text is human-readable output. It is the default.
	Text Format = "text"
	// JSON is one object per line.
	JSON Format = "json"
)

// Decoder selects how the keys and values of records are decoded.
type Decoder string

const (
	// DecoderAuto selects the decoder by the topic of the partition directory. It is the default.
	DecoderAuto Decoder = "auto"
	// DecoderNone shows keys and values without decoding them.
	DecoderNone Decoder = "none"
	// DecoderMetadata reads the records of __cluster_metadata.
	DecoderMetadata Decoder = "metadata"
	// DecoderOffsets reads the records of __consumer_offsets.
	DecoderOffsets Decoder = "offsets"
	// DecoderTransactions reads the records of __transaction_state.
	DecoderTransactions Decoder = "transactions"
	// DecoderShareState reads the records of __share_group_state.
	DecoderShareState Decoder = "share-state"
)

// Options configures a dump. The zero value prints text and includes records, decoded by topic.
type Options struct {
	Format Format
	// SkipRecords shows only the batches of a segment. Their checksums are still verified, but
	// their records are not read.
	SkipRecords bool
	Decoder     Decoder
	// MasterKey decrypts encrypted files. KeyRing is the path of the file that holds their keys. It
	// defaults to the file in the same log directory.
	MasterKey MasterKey
	KeyRing   string
}

// ErrDamaged is wrapped by the error that File returns after a complete dump that found corruption.
var ErrDamaged = errors.New("damaged")

// ErrUnknownFile means that the file name is not one that a log directory contains.
var ErrUnknownFile = errors.New("unknown file type: expected a file from a log directory, such as *.log, *.index, *.timeindex, *.snapshot, *.checkpoint or meta.properties")

// file is one file being dumped.
type file struct {
	fs     vfs.FS
	f      vfs.File
	path   string
	name   string // base name without .fenced, .deleted, .cleaned or .swap
	size   int64
	opt    Options
	out    *printer
	codecs *batch.Codecs
	schema *schema
	damage int
	sealed decrypter
}

// File dumps the named file to w. The file name determines the file type, and the directory name
// determines a segment's decoder. File returns ErrUnknownFile, an error from fsys or w, or
// ErrDamaged after it has written everything that is readable.
func File(w io.Writer, fsys vfs.FS, name string, opt Options) (err error) {
	if err := opt.check(); err != nil {
		return err
	}
	d := &file{fs: fsys, path: name, name: trimSuffixes(path.Base(name)), opt: opt, out: newPrinter(w, opt.Format)}
	dumper := d.kind()
	if dumper == nil {
		return fmt.Errorf("dump %s: %w", name, ErrUnknownFile)
	}
	if d.f, err = fsys.OpenRead(name); err != nil {
		return fmt.Errorf("dump %s: %w", name, err)
	}
	defer func() { err = errors.Join(err, d.f.Close()) }()
	if d.size, err = d.f.Size(); err != nil {
		return fmt.Errorf("dump %s: %w", name, err)
	}
	d.out.line("file", object{{"Dumping", name}, {"size", d.size}})
	err = errors.Join(dumper(), d.out.flush())
	if err == nil && d.damage > 0 {
		err = fmt.Errorf("%w in %d places", ErrDamaged, d.damage)
	}
	if err == nil && d.sealed.err != nil {
		err = fmt.Errorf("%w: %w", ErrEncrypted, d.sealed.err)
	}
	if err != nil {
		return fmt.Errorf("dump %s: %w", name, err)
	}
	return nil
}

func (o *Options) check() error {
	switch o.Format {
	case "", Text, JSON:
	default:
		return fmt.Errorf("unknown format %q: must be text or json", o.Format)
	}
	switch o.Decoder {
	case "", DecoderAuto, DecoderNone, DecoderMetadata, DecoderOffsets, DecoderTransactions, DecoderShareState:
		return nil
	}
	return fmt.Errorf("unknown decoder %q: must be auto, none, metadata, offsets, transactions or share-state", o.Decoder)
}

// trimSuffixes removes the suffixes that Kafka adds to segment files while it deletes or replaces
// them, and the suffix of a metadata log that a recovery of the quorum has set aside.
func trimSuffixes(name string) string {
	for _, s := range []string{".fenced", ".deleted", ".swap", ".cleaned"} {
		name = strings.TrimSuffix(name, s)
	}
	return name
}

// kind returns the function that dumps the file, or nil if the file type is unknown.
func (d *file) kind() func() error {
	switch d.name {
	case "leader-epoch-checkpoint":
		return d.leaderEpochs
	case "recovery-point-offset-checkpoint", "replication-offset-checkpoint", "log-start-offset-checkpoint", "cleaner-offset-checkpoint":
		return d.offsets
	case "partition.metadata", "meta.properties":
		return d.properties
	case ".kafka_cleanshutdown", "quorum-state":
		return d.jsonFile
	}
	if strings.HasPrefix(d.name, "moldau.") {
		return d.ownKind()
	}
	switch path.Ext(d.name) {
	case ".log":
		return d.segment
	case ".checkpoint":
		return d.metadataCheckpoint
	case ".index":
		return d.offsetIndex
	case ".timeindex":
		return d.timeIndex
	case ".txnindex":
		return d.txnIndex
	case ".snapshot":
		return d.producerSnapshot
	}
	return nil
}

// base returns the base offset in the file name, or -1 if there is none.
func (d *file) base() int64 {
	if base, _, ok := seglog.ParseFileName(d.name); ok {
		return base
	}
	return -1
}

// corrupt reports corruption at a position in the file.
func (d *file) corrupt(position int64, offset any, format string, args ...any) {
	d.damage++
	l := object{{"position", position}}
	if offset != nil {
		l = append(l, field{"offset", offset})
	}
	d.out.line("CORRUPT", append(l, field{"error", fmt.Sprintf(format, args...)}))
}
