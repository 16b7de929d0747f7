package api

import (
	"github.com/moldau/moldau/broker/partition/relay/bundle"
	"github.com/moldau/moldau/broker/request/internal/fetchsession"
	"github.com/moldau/moldau/internal/protocol/extension"
)

// This file replaces the records in a follower's stream with references to the object store. The session
// treats such records as sent, and the follower keeps the responses in order.

// choosePath applies the grant of a follower's request.
func (c *followerConn) choosePath(r *fetchRequest) {
	relay := c.h.cfg.Relay
	c.crossesRack = relay != nil && relay.InOtherRack(c.h.cfg.Manager.Image(), r.replica)
	if c.sender == nil && c.crossesRack && r.path.Mode != bundle.ModeNetwork {
		c.sender = relay.NewSender(func() { c.session.Wait().Interrupt() })
	}
	if c.sender != nil {
		c.sender.SetGrant(r.path)
	}
}

// refer sends a partition's records through the store if it can. Only a stream does so, because a follower that
// is catching up would not reach the high watermark through the store.
func (c *followerConn) refer(fp *fetchPartition, p *fetchsession.FollowerPart) bool {
	p.UsesStore = false
	if c.sender == nil || !fp.handle.Settings().StorePath || !fp.result.Streams {
		return false
	}
	c.sender.Probe()
	p.UsesStore = c.sender.Granted()
	if p.UsesStore && p.Streaming() && !fp.result.Urgent {
		fp.referred = c.sender.Refer(fp.handle, fp.result.Plan)
	}
	return fp.referred != nil
}

// owesUploads reports whether the follower waits for the end of an upload that has ended.
func (c *followerConn) owesUploads() bool { return c.sender != nil && c.sender.HasUploads() }

// encodeTags ends a response.
func (c *followerConn) encodeTags(w *writer, more bool) {
	var probe *bundle.Reference
	var uploads []bundle.Upload
	if c.sender != nil {
		probe, uploads = c.sender.Take()
	}
	tags := 0
	for _, present := range [...]bool{more, probe != nil, uploads != nil} {
		if present {
			tags++
		}
	}
	w.uvarint(tags)
	if more {
		w.taggedField(extension.TagMoreResponses, nil)
	}
	if probe != nil {
		w.taggedField(extension.TagStoreProbe, probe.AppendTo(nil))
	}
	switch {
	case uploads == nil:
	case bundle.AreWhole(uploads):
		w.taggedField(extension.TagStoreUploads, bundle.AppendUploads(nil, uploads))
	default:
		w.taggedField(extension.TagStoreRanges, bundle.AppendRanges(nil, uploads))
	}
}

func (w *writer) taggedField(tag int, value []byte) {
	w.uvarint(tag)
	w.uvarint(len(value))
	w.raw(value)
}
