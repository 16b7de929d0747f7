package ctlmodel

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

// Limits of a registration.
const (
	listenersMax = 64
	featuresMax  = 64
	logDirsMax   = 256
	// rivalBeats is the number of heartbeats that prove that two incarnations run at the same time.
	rivalBeats = 20
)

// revive restarts some of the brokers that have stopped.
func (w *world) revive() {
	for _, p := range w.peers {
		if (!p.running || p.offline != 0 && w.oneIn(3)) && !w.oneIn(3) {
			w.restart(p)
		}
	}
}

// restart starts a new incarnation of a broker, which may have other directories or a newer release.
func (w *world) restart(p *peer) {
	*p = peer{id: p.id, rack: p.rack, level: min(p.level+pick[metaimage.Level](w, 0, 1), metaimage.LevelNewest), dirs: p.dirs, incarnation: w.newIncarnation()}
	if w.oneIn(5) {
		p.dirs = cmp.Or(w.subset(setOf(1, 2, dirsMax)), p.dirs)
	}
	w.register(p)
	if p.running && w.oneIn(2) {
		w.heartbeat(p)
	}
}

func (w *world) newIncarnation() (id kafka.UUID) {
	copy(id[:], fmt.Sprintf("%016x", w.draw.Uint64()))
	return id
}

func (w *world) registration(p *peer) *kmsg.BrokerRegistrationRequest {
	req := &kmsg.BrokerRegistrationRequest{
		Version: 4, BrokerID: p.id, ClusterID: clusterID, IncarnationID: p.incarnation, Rack: p.rack, LogDirs: dirIDs(p.id, p.dirs),
		Listeners: make([]kmsg.BrokerRegistrationRequestListener, mostly(w, 1, 2, listenersMax)),
		Features: []kmsg.BrokerRegistrationRequestFeature{
			{Name: metaimage.FeatureMetadataVersion, MinSupportedVersion: 30, MaxSupportedVersion: 33},
			{Name: metaimage.FeatureGroupVersion, MaxSupportedVersion: 1},
		},
	}
	if p.level > metaimage.LevelNone {
		req.Features = append(req.Features, kmsg.BrokerRegistrationRequestFeature{Name: metaimage.FeatureLevels, MaxSupportedVersion: int16(p.level)})
	}
	for _, f := range w.cfg.Supported {
		if f.Name != metaimage.FeatureMetadataVersion && f.Name != metaimage.FeatureGroupVersion {
			req.Features = append(req.Features, kmsg.BrokerRegistrationRequestFeature{Name: f.Name, MinSupportedVersion: f.Min, MaxSupportedVersion: f.Max})
		}
	}
	if w.level >= metaimage.LevelEntries && w.oneIn(10) {
		req.Features[1].MaxSupportedVersion = 0
	}
	req.Features = append(req.Features, make([]kmsg.BrokerRegistrationRequestFeature, mostly(w, 0, featuresMax-len(req.Features)))...)
	return req
}

// recoverLogs draws the results of a broker's recovery.
func (w *world) recoverLogs(id int32) (proof metarecord.Proof) {
	risk := pick(w, 2, 4, 100)
	for _, p := range w.hostedBy(id) {
		end := metarecord.End(p.key(), w.draw.Int32N(2), w.draw.Int64N(3))
		proof.Ends = append(proof.Ends, end)
		if w.oneIn(risk) {
			proof.Doubtful = append(proof.Doubtful, end)
		} else if w.oneIn(risk) {
			proof.Damaged = append(proof.Damaged, metarecord.End(p.key(), none, none))
		}
	}
	return proof
}

// register registers a broker incarnation (KIP-631, L1).
func (w *world) register(p *peer) {
	defer w.verify()
	req, proof, old := w.registration(p), w.recoverLogs(p.id), w.brokers[p.id]
	proof.SetOn(req)
	found := when(w.feature(metaimage.FeatureGroupVersion) > req.Features[1].MaxSupportedVersion, kafka.ErrUnsupportedVersion)
	repeated, twice := old.registered && old.incarnation == p.incarnation, false
	if found == nil && old.registered && !repeated {
		found, twice = w.rivalCauses(p)
	}
	reply, _ := w.request(req, found).(*kmsg.BrokerRegistrationResponse)
	if metarecord.RunsTwice(w.last().reply.(*kmsg.BrokerRegistrationResponse)) != twice {
		failf("the response must report that the broker runs twice: %t", twice)
	}
	if reply == nil {
		return
	}
	if p.running, p.epoch = true, reply.BrokerEpoch; repeated {
		w.brokers[p.id].epoch = p.epoch
		w.wroteNothing(true)
		return
	}
	w.checkBrokerEpoch(p.epoch)
	w.active.sessions[p.id] = w.newSession(p.epoch)
	w.brokers[p.id] = broker{
		registered: true, fenced: true, epoch: p.epoch, incarnation: p.incarnation, dirs: p.dirs, rack: text(p.rack),
		listeners: len(req.Listeners), level: p.level, groupVersionMax: req.Features[1].MaxSupportedVersion,
	}
	w.ends[p.id] = proof.Ends
	for _, part := range w.hostedBy(p.id) {
		w.rejoin(part, p, old, &proof)
	}
	// The registration keeps the log ends that an unclean election needs.
	w.ends[p.id] = slices.DeleteFunc(proof.Ends, func(e metarecord.PartitionEnd) bool {
		part := w.topicByID(e.TopicID).partition(e.PartitionID)
		return (part.isr | part.elr).has(p.id)
	})
	slices.SortStableFunc(w.ends[p.id], func(a, b metarecord.PartitionEnd) int { return bytes.Compare(a.TopicID[:], b.TopicID[:]) })
}

// checkBrokerEpoch checks that a broker epoch is the offset of the registration. If reassignments
// complete after it, the epoch only has to be within the decision.
func (w *world) checkBrokerEpoch(epoch int64) {
	d := w.last()
	at := slices.IndexFunc(d.records, func(r metarecord.Record) bool { return r.Type() == metarecord.TypeRegisterBroker })
	if offset := d.before.Offset() + 1 + int64(at); epoch <= d.before.Offset() || epoch > offset || epoch < offset && !endsReassignment(d.records) {
		failf("the broker epoch is %d, but the registration has the offset %d", epoch, offset)
	}
}

// rivalCauses returns the reasons why a new incarnation must wait, and whether it must exit.
func (w *world) rivalCauses(p *peer) (found causes, twice bool) {
	old, s := w.brokers[p.id], w.session(p.id)
	shared := old.dirs&p.dirs != 0
	if w.beating(p.id) && shared && !old.fenced {
		if s.rival != p.incarnation {
			s.rival, s.beats = p.incarnation, 0
		}
		twice = s.beats >= rivalBeats
	}
	reserved := w.now.Mono < max(w.deadline(s), s.heard.Add(w.cfg.DirectoriesKeepID))
	silent := slices.ContainsFunc((w.unfenced() &^ setOf(p.id)).list(), func(id int32) bool { return !w.session(id).contacted })
	return when(w.beating(p.id) || !shared && reserved, kafka.ErrDuplicateBrokerRegistration).or(!old.fenced && silent, kafka.ErrBrokerNotAvailable), twice
}

// rejoin applies the result of a replica's recovery (S5).
func (w *world) rejoin(p *partition, by *peer, old broker, proof *metarecord.Proof) {
	own := func(e metarecord.PartitionEnd) bool { return e.TopicID == p.topic.id && e.PartitionID == p.id }
	lost := !by.dirs.has(p.dirs[by.id])
	if p.dirs[by.id] <= dirUnassigned { // the log may be in any of the former directories
		lost, p.dirs[by.id] = !old.registered || old.dirs&^by.dirs != 0, onlyDir(by.dirs)
	}
	if lost || slices.ContainsFunc(proof.Damaged, own) {
		w.evict(p, by.id)
		return
	}
	if i := slices.IndexFunc(proof.Doubtful, own); i >= 0 {
		p.marked, p.marks[by.id] = p.marked|setOf(by.id), logEnd{proof.Doubtful[i].LastEpoch, proof.Doubtful[i].End}
	}
	w.repair(p, setOf(by.id))
}

// registerWrongly sends a repeated, concurrent or invalid registration.
func (w *world) registerWrongly() {
	p := pick(w, w.peers...)
	rival := *p
	rival.incarnation = w.newIncarnation()
	req, code := w.registration(&rival), kafka.ErrInvalidRegistration
	req.Features[1].MaxSupportedVersion = 1
	switch other := pick(w, w.peers...).id; w.draw.IntN(14) {
	case 0:
		req.ClusterID, code = "other", kafka.ErrInconsistentClusterID
	case 1:
		req.BrokerID = none
		req.LogDirs = dirIDs(unknownBroker, p.dirs)
	case 2:
		req.Listeners = make([]kmsg.BrokerRegistrationRequestListener, pick(w, 0, listenersMax+1))
	case 3:
		req.Features = append(req.Features, make([]kmsg.BrokerRegistrationRequestFeature, featuresMax+1-len(req.Features))...)
	case 4:
		req.LogDirs = append(req.LogDirs, pick(w, req.LogDirs[0], kafka.DirLost, kafka.DirUnassigned, [16]byte{15: 99}))
	case 5:
		for i := len(req.LogDirs); i <= logDirsMax; i++ {
			req.LogDirs = append(req.LogDirs, [16]byte{99, byte(i), byte(i >> 8)})
		}
	case 6:
		if other == p.id || !w.brokers[other].registered {
			return
		}
		req.LogDirs = append(req.LogDirs, dirIDs(other, w.brokers[other].dirs)[0])
	case 7:
		version := w.feature(metaimage.FeatureMetadataVersion)
		req.Features[0], code = pick(w, kmsg.BrokerRegistrationRequestFeature{},
			kmsg.BrokerRegistrationRequestFeature{Name: metaimage.FeatureMetadataVersion, MinSupportedVersion: version + 1, MaxSupportedVersion: 99},
			kmsg.BrokerRegistrationRequestFeature{Name: metaimage.FeatureMetadataVersion, MaxSupportedVersion: version - 1}), kafka.ErrUnsupportedVersion
	case 8:
		w.runTwice(p, &rival)
		return
	default:
		if p.running {
			w.register(pick(w, p, &rival))
		}
		return
	}
	w.request(req, causes{code})
	w.verify()
}

// runTwice registers a second process while the first one keeps sending heartbeats.
func (w *world) runTwice(p, rival *peer) {
	for beat := 0; beat <= rivalBeats && p.running; beat++ {
		if w.heartbeat(p); beat == 0 || beat >= rivalBeats-1 {
			w.register(rival)
		}
	}
}

// unregisterBroker removes a registration. All replicas of the broker count as damaged.
func (w *world) unregisterBroker() {
	if !w.oneIn(4) {
		return
	}
	defer w.verify()
	id := mostly(w, pick(w, w.peers...).id, unknownBroker)
	if w.request(&kmsg.UnregisterBrokerRequest{BrokerID: id}, when(!w.brokers[id].registered, kafka.ErrBrokerIDNotRegistered)) == nil {
		return
	}
	w.brokers[id].fenced = true
	for _, p := range w.hostedBy(id) {
		w.evict(p, id)
	}
	w.brokers[id], w.ends[id], w.active.sessions[id] = broker{}, nil, nil
}

// controllerRegistration is the registration of a controller.
type controllerRegistration struct {
	incarnation         kafka.UUID
	listeners, features int
	level               metaimage.Level
}

func controllerFact(id int32) fact { return fact{kind: "controller", name: fmt.Sprint(id)} }

func controllerOf(c *metaimage.Controller) controllerRegistration {
	r := controllerRegistration{incarnation: c.IncarnationID, listeners: len(c.EndPoints), features: len(c.Features)}
	if len(c.Features) > 0 {
		r.level = metaimage.Level(c.Features[0].MaxSupportedVersion)
	}
	return r
}

// registerController registers a controller (KIP-919). A broker in the same process has the same incarnation.
func (w *world) registerController() {
	defer w.verify()
	id := mostly(w, pick[int32](w, 0, 1), none)
	r := controllerRegistration{
		incarnation: mostly(w, w.brokers[max(id, 0)].incarnation, kafka.UUID{1}),
		listeners:   mostly(w, 1, 0, listenersMax, listenersMax+1), features: mostly(w, 1, 0, featuresMax, featuresMax+1),
	}
	req := &kmsg.ControllerRegistrationRequest{
		ControllerID: id, IncarnationID: r.incarnation,
		Listeners: make([]kmsg.ControllerRegistrationRequestListener, r.listeners), Features: make([]kmsg.ControllerRegistrationRequestFeature, r.features),
	}
	if r.features > 0 {
		r.level = mostly(w, metaimage.LevelNewest, 1, 3, 4)
		req.Features[0] = kmsg.ControllerRegistrationRequestFeature{Name: metaimage.FeatureLevels, MaxSupportedVersion: int16(r.level)}
	}
	found := when(id < 0 || r.listeners == 0 || r.listeners > listenersMax || r.features > featuresMax, kafka.ErrInvalidRegistration).
		or(w.registered().has(id) && w.brokers[id].incarnation != r.incarnation && w.beating(id), kafka.ErrDuplicateBrokerRegistration)
	if w.request(req, found) != nil {
		w.wroteNothing(w.facts[controllerFact(id)] == r)
		w.facts[controllerFact(id)] = r
	}
}

// unregisterController removes the registration of a controller (KIP-1312).
func (w *world) unregisterController() {
	defer w.verify()
	id := pick[int32](w, 0, 1, 2, 3)
	_, supported := metarecord.TypeUnregisterController.VersionAt(w.log.MetadataVersion())
	found := when(!supported, kafka.ErrUnsupportedVersion).or(w.facts[controllerFact(id)] == nil, kafka.ErrControllerIDNotRegistered)
	if w.request(&kmsg.UnregisterControllerRequest{ControllerID: id}, found) != nil {
		delete(w.facts, controllerFact(id))
	}
}

var nextProducerID = fact{kind: "next producer ID"}

// allocateProducerIDs checks that no producer ID is allocated twice (KIP-730).
func (w *world) allocateProducerIDs() {
	defer w.verify()
	id := pick(w, w.peers...).id
	req := &kmsg.AllocateProducerIDsRequest{BrokerID: id, BrokerEpoch: w.epochOf(id)}
	if reply, _ := w.request(req, w.stale(id, req.BrokerEpoch)).(*kmsg.AllocateProducerIDsResponse); reply != nil {
		if reply.ProducerIDStart < w.facts[nextProducerID].(int64) || reply.ProducerIDLen <= 0 {
			failf("the block of producer IDs is empty or not new")
		}
		w.facts[nextProducerID] = reply.ProducerIDStart + int64(reply.ProducerIDLen)
	}
}
