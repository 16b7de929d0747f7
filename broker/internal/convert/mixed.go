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

// checkBrokersStopped reports the Moldau brokers that a controller's metadata shows in service. They would keep their
// leaderships without following the new controllers.
func checkBrokersStopped(img *metaimage.Image, report *Report) {
	for id, b := range img.Brokers() {
		if !b.Fenced && metaimage.LevelOf(b.Features) != metaimage.LevelNone {
			report.reject("Moldau broker %d is in service, and the controllers cannot be replaced under "+
				"running brokers: stop all brokers while Kafka's controllers run, and then stop the controllers", id)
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
			err = identity.MarkMixed(im.FS, dir)
		} else {
			err = removeAll(im.FS, dir, identity.MixedName)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// changeMode handles a node that already belongs to Moldau. Without --mixed, a broker in a Kafka cluster becomes an
// imported broker, which waits for Moldau's controllers. Until it has registered with them, --mixed undoes that.
func (im *importer) changeMode() error {
	state, err := ReadState(im.FS, im.Settings.MetadataDir)
	if err != nil || im.isMixed() == im.Settings.Mixed {
		return err
	}
	im.report.Unchanged = false
	im.report.ModeOnly = true
	switch {
	case state.Imported:
	case im.Settings.Mixed:
		im.report.reject("the node belongs to a cluster with Moldau's controllers, and cannot join a Kafka cluster")
	case !im.running: // the logs were never synced, and the new controllers would take them for complete
		_, err = im.checkStopped()
	}
	if err = errors.Join(err, im.report.err()); err != nil || im.Check {
		return err
	}
	if !state.Imported {
		if err := im.writeEmptyLog(importedDir); err != nil {
			return err
		}
	}
	return im.storeMode()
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
