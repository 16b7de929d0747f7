package convert

import (
	"context"
	"fmt"
	"io"

	"github.com/moldau/moldau/broker/cluster/keyring"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seal"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/disk/vfs"
)

const encryptedProblem = "the cluster encrypts its data, which Kafka cannot read: to store all of it unencrypted, set moldau.encryption.key and add --decrypt"

// openKeys opens a file of keys in the metadata directory. It returns nil if the file does not exist.
func (ex *exporter) openKeys(name string) (*seal.Keys, error) {
	if found, err := exists(ex.FS, ex.metadata(name)); !found {
		return nil, err
	}
	if ex.MasterKey == nil {
		ex.report.reject("%s", encryptedProblem)
		return nil, ErrRejected
	}
	keys, err := keyring.OpenFile(context.Background(), ex.FS, ex.metadata(name), ex.MasterKey)
	if err != nil {
		return nil, fmt.Errorf("cannot open %s: %w", ex.metadata(name), err)
	}
	return keys, nil
}

// replica is a partition directory of a Moldau node.
type replica struct {
	seglog.PartitionName
	Dir string // the log directory
	ID  kafka.TopicPartition
	// Bases lists the base offsets of the segment files.
	Bases []int64
}

func (r *replica) path() string { return r.Dir + "/" + seglog.FolderName(r.Topic, r.Partition) }

// replicas lists the node's partition directories.
func (ex *exporter) replicas() (all []replica, err error) {
	for _, dir := range ex.logDirs() {
		infos, err := ex.FS.List(dir)
		if err != nil {
			return nil, err
		}
		for _, info := range infos {
			topic, partition, ok := seglog.ParseFolderName(info.Name)
			if !ok || !info.Dir || topic == kafka.MetadataTopicName {
				continue
			}
			r := replica{PartitionName: seglog.PartitionName{Topic: topic, Partition: partition}, Dir: dir, ID: kafka.TopicPartition{Partition: partition}}
			if err := r.read(ex.FS); err != nil {
				return nil, fmt.Errorf("%s: %w", r.path(), err)
			}
			all = append(all, r)
		}
	}
	return all, nil
}

// read reads the topic ID and lists the segments.
func (r *replica) read(fsys vfs.FS) error {
	text, err := vfs.ReadFile(fsys, r.path()+"/"+seglog.PartitionMetadataFile, fileBytesMax)
	if err != nil {
		return err
	}
	if r.ID.Topic, err = seglog.ParsePartitionMetadata(text); err != nil {
		return err
	}
	infos, err := fsys.List(r.path())
	r.Bases = nil
	for _, info := range infos {
		if base, suffix, ok := seglog.ParseFileName(info.Name); ok && suffix == seglog.LogSuffix {
			r.Bases = append(r.Bases, base)
		}
	}
	return err
}

// decryptLogs replaces every segment that has sealed batches. With verify, it only checks that it can.
func (ex *exporter) decryptLogs(verify bool) error {
	if ex.keys == nil {
		return nil
	}
	all, err := ex.replicas()
	if err != nil {
		return err
	}
	return durable.Parallel(len(all), max(ex.Lanes, 1), func(i int) error {
		r := &all[i]
		for _, base := range r.Bases {
			if err := ex.decryptSegment(r, base, verify); err != nil {
				return fmt.Errorf("cannot decrypt %s/%s: %w", r.path(), seglog.FileName(base, seglog.LogSuffix), err)
			}
		}
		if verify {
			return nil
		}
		return syncDir(ex.FS, r.path())
	})
}

func (ex *exporter) decryptSegment(r *replica, base int64, verify bool) error {
	file := r.path() + "/" + seglog.FileName(base, seglog.LogSuffix)
	sealed := false
	decrypt := func(w io.Writer) error {
		return eachBatch(ex.FS, file, func(_ int64, h *batch.Header, b []byte) (err error) {
			if h.IsSealed() {
				sealed = true
				if _, b, err = ex.keys.Plain(*h, b, r.ID); err != nil {
					return err
				}
			}
			_, err = w.Write(b)
			return err
		})
	}
	if err := decrypt(io.Discard); err != nil || verify || !sealed {
		return err
	}
	if err := removeAll(ex.FS, r.path(), indexFiles(base)...); err != nil { // Kafka rebuilds missing indexes
		return err
	}
	return replaceSegment(ex.FS, file, decrypt)
}
