package ctlmodel

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/cluster/controller"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
)

const featureUpdatesMax = 64

// levelAutomaticMax is the highest cluster level that needs no finalization.
const levelAutomaticMax metaimage.Level = 4

// protocolFeatures lists the features that select client protocols.
var protocolFeatures = []string{metaimage.FeatureGroupVersion, metaimage.FeatureShareVersion, metaimage.FeatureStreamsVersion, metaimage.FeatureTransactionVersion}

type featureUpdate = kmsg.UpdateFeaturesRequestFeatureUpdate

func featureFact(name string) fact { return fact{kind: "feature", name: name} }

func (w *world) feature(name string) int16 {
	level, _ := w.facts[featureFact(name)].(int16)
	return level
}

// updateFeatures changes feature levels. All updates succeed or none does (KIP-584, KIP-1022).
func (w *world) updateFeatures() {
	defer w.verify()
	req := &kmsg.UpdateFeaturesRequest{Version: pick[int16](w, 0, 1, 2)}
	req.ValidateOnly = req.Version > 0 && w.oneIn(5)
	req.FeatureUpdates = padded(w, several(w, func() featureUpdate {
		f := pick(w, w.cfg.Supported...)
		u := featureUpdate{Feature: mostly(w, f.Name, "unknown"), MaxVersionLevel: mostly(w, pick(w, f.Min, f.Max), f.Min-1, f.Max+1)}
		down := (u.MaxVersionLevel < w.feature(f.Name)) != w.oneIn(6)
		if req.Version == 0 {
			u.AllowDowngrade = down
		} else {
			u.UpgradeType = mostly(w, 1+int8(number(down))*pick[int8](w, 1, 2), 0, 4)
		}
		return u
	}), featureUpdatesMax)
	items := names(req.FeatureUpdates, func(u featureUpdate) string { return u.Feature })
	voters := mostly(w, nil, []int32{0}, []int32{0, 1})
	w.active.SetVoters(voters)
	var found causes
	for i, u := range req.FeatureUpdates {
		if found == nil { // the response has the first error
			found = when(slices.Index(items, u.Feature) < i, kafka.ErrInvalidRequest).or(!w.mayUpdate(req.Version, u, voters), kafka.ErrInvalidUpdateVersion)
		}
	}
	if len(items) > featureUpdatesMax {
		found = causes{kafka.ErrInvalidRequest}
	}
	reply := w.request(req, found)
	if reply == nil {
		codes(w.last().reply, nil)
		return
	}
	if req.Version < 2 && slices.Max(codes(reply, items)) != 0 {
		failf("an accepted update has an error")
	}
	for _, u := range req.FeatureUpdates {
		if req.ValidateOnly {
			break
		}
		if w.facts[featureFact(u.Feature)] = u.MaxVersionLevel; u.MaxVersionLevel == 0 {
			delete(w.facts, featureFact(u.Feature))
		}
	}
}

func (w *world) mayUpdate(version int16, u featureUpdate, voters []int32) bool {
	level, now, down := u.MaxVersionLevel, w.feature(u.Feature), u.AllowDowngrade || u.UpgradeType > 1
	switch {
	case version > 0 && (u.UpgradeType < 1 || u.UpgradeType > 3):
	case !slices.ContainsFunc(w.cfg.Supported, func(f controller.FeatureRange) bool { return f.Name == u.Feature && f.Min <= level && level <= f.Max }):
	case level < now && (!down || u.Feature == metaimage.FeatureMetadataVersion), level > now && down:
	case level != now && u.Feature == metaimage.FeatureGroupVersion && w.brokersWith(func(b *broker) bool { return b.groupVersionMax < level }) != 0:
	case level != now && !w.controllersSupport(level, voters):
	default:
		return true
	}
	return false
}

// controllersSupport reports whether the other controllers support a level of a Kafka feature. Their
// registrations list none of those features, so they support only level 0.
func (w *world) controllersSupport(level int16, voters []int32) bool {
	for id := range int32(2) {
		registered := w.facts[controllerFact(id)] != nil
		if id != w.active.id && (registered && level > 0 || !registered && slices.Contains(voters, id)) {
			return false
		}
	}
	return true
}

// finalize checks that an operator can raise the cluster level only if all nodes support it.
func (w *world) finalize() {
	defer w.verify()
	level, voters := mostly(w, metaimage.LevelNewest, levelAutomaticMax, metaimage.LevelNewest+1), pick(w, nil, []int32{0}, []int32{0, 1})
	update := featureUpdate{Feature: metaimage.FeatureLevels, MaxVersionLevel: int16(level), UpgradeType: mostly[int8](w, 1, 2, 3)}
	supported := metaimage.LevelNewest
	for _, id := range w.registered().list() {
		supported = min(supported, w.brokers[id].level)
	}
	for id := range int32(2) {
		if c, registered := w.facts[controllerFact(id)].(controllerRegistration); registered || slices.Contains(voters, id) {
			supported = min(supported, c.level)
		}
	}
	rises := update.UpgradeType == 1 && w.level < level && level <= supported
	req := &kmsg.UpdateFeaturesRequest{Version: 2, ValidateOnly: w.oneIn(5), FeatureUpdates: []featureUpdate{update}}
	w.active.SetVoters(voters)
	if w.request(req, when(!rises && level != w.level, kafka.ErrInvalidUpdateVersion)) == nil {
		return
	}
	w.wroteNothing(!rises || req.ValidateOnly)
	if !req.ValidateOnly {
		w.level = level
	}
}

// raiseLevel checks that the cluster level rises to levelAutomaticMax once all brokers and voters support it.
func (w *world) raiseLevel() {
	voters := pick(w, nil, []int32{0}, []int32{0, 1})
	if w.registered() == 0 {
		voters = []int32{0}
	}
	supported := levelAutomaticMax
	for _, id := range w.registered().list() {
		supported = min(supported, w.brokers[id].level)
	}
	for _, id := range voters {
		c, _ := w.facts[controllerFact(id)].(controllerRegistration)
		supported = min(supported, c.level)
	}
	rises := w.level < levelAutomaticMax && supported == levelAutomaticMax
	records := w.active.RaiseLevel(voters)
	if len(records) == 0 && !rises {
		return
	}
	w.record("raise the cluster level", nil, records)
	w.wroteNothing(!rises)
	for _, f := range w.cfg.Supported {
		added := w.level < metaimage.LevelEntries && slices.Contains(protocolFeatures, f.Name)
		if f.Name == metaimage.FeatureMetadataVersion || added {
			w.facts[featureFact(f.Name)] = f.Max
		}
	}
	w.level = levelAutomaticMax
	w.verify()
}

// upgrade takes one step in a cluster below levelAutomaticMax, which accepts no administrative request.
func (w *world) upgrade() {
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: "early", NumPartitions: 1, ReplicationFactor: 1}}
	w.request(create, causes{kafka.ErrUnsupportedVersion}, "early")
	restart := func() { w.restart(pick(w, w.peers...)) }
	pick(w, restart, restart, w.pass, w.registerController, w.unregisterBroker, w.failOver)()
}
