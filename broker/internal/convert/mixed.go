package convert

import (
	"errors"
	"strconv"

	"github.com/moldau/moldau/broker/cluster/identity"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/mixed"
	"github.com/moldau/moldau/broker/storage/seglog"
)

// This file converts one broker of a cluster that Kafka's controllers continue to manage. Such a broker stores no
// metadata, so it goes back to Kafka with an empty metadata log.

// JoinProblems returns the reasons why a broker cannot join the Kafka cluster with the given metadata.
func JoinProblems(img *metaimage.Image, set *config.Broker) []string {
	report := &Report{}
	checkJoin(img, set, report)
	return report.Problems
}

// checkJoin is like checkMetadata for one broker.
func checkJoin(img *metaimage.Image, set *config.Broker, report *Report) {
	report.Problems = append(report.Problems, mixed.JoinProblems(img, set)...)
	for key, value := range img.Configs() {
		otherBroker := key.Type == metaimage.ResourceBroker && key.Name != "" &&
			key.Name != strconv.Itoa(int(set.NodeID))
		if !otherBroker && key.Key != tiering {
			checkConfig(key, value.Value, report)
		}
	}
}

// isMixed reports whether the directories belong to a Moldau broker in a Kafka cluster.
func (c *conversion) isMixed() bool { return identity.IsMixed(c.FS, c.dirs()...) }

// storeMode marks the directories as those of a broker in a Kafka cluster, or removes the marks.
func (im *importer) storeMode() error {
	for _, dir := range im.dirs() {
		var err error
		if im.Settings.Mixed {
			err = identity.Mark(im.FS, identity.MixedName, dir)
		} else {
			err = removeAll(im.FS, dir, identity.MixedName)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// repeat handles a node that already belongs to Moldau.
func (im *importer) repeat() error {
	switch {
	case im.Settings.Mixed && !im.isMixed():
		im.report.Unchanged = false
		im.report.reject("the node belongs to a cluster with Moldau's controllers, and cannot join a Kafka cluster")
	case im.isMixed() && !im.Settings.Mixed:
		im.report.warn("the broker follows Kafka's controllers until Moldau's replace them, and needs no import")
	case !im.Check:
		return im.lockOutKafka()
	}
	return im.report.err()
}

// lockOutKafka makes the start of Kafka fail on an imported controller. Kafka would otherwise create an empty metadata
// log, and a majority of such controllers would be a second quorum with the cluster's ID. Kafka reads bootstrapName
// before it opens the log, and cannot read a directory.
func (im *importer) lockOutKafka() error {
	if im.Settings.IsBroker {
		return nil
	}
	err := im.FS.MkdirAll(im.metadata(bootstrapName))
	if err != nil {
		return err
	}
	return syncDir(im.FS, im.Settings.MetadataDir)
}

// prepareMixed is like prepare for a broker in a Kafka cluster.
func (ex *exporter) prepareMixed() error {
	_, err := ex.checkStopped()
	if err = errors.Join(err, ex.report.err()); err != nil || ex.Check {
		return err
	}
	return ex.writeEmptyLog(identity.ExportingName)
}

// writeEmptyLog durably creates a directory with an empty Kafka metadata log.
func (c *conversion) writeEmptyLog(name string) error {
	const staging = identity.ExportingName + ".new"
	dir := c.metadata(staging)
	if err := errors.Join(c.FS.RemoveAll(dir), c.FS.MkdirAll(dir)); err != nil {
		return err
	}
	segment := dir + "/" + seglog.FileName(0, seglog.LogSuffix)
	f, err := c.FS.Create(segment)
	if err != nil {
		return err
	}
	// The committed directory must have the segment, which shows that it belongs to Kafka.
	if err := errors.Join(f.Close(), syncFile(c.FS, segment, -1), syncDir(c.FS, dir)); err != nil {
		return err
	}
	return c.commit(staging, name)
}
