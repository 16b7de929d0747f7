package metarecord

import (
	"encoding/binary"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/base/middle"
	"github.com/moldau/moldau/internal/protocol/extension"
)

// SetWallClock adds the broker's wall time in ms to a heartbeat.
func SetWallClock(req *kmsg.BrokerHeartbeatRequest, wall int64) {
	req.UnknownTags.Set(extension.TagWallClock, binary.BigEndian.AppendUint64(nil, uint64(wall)))
}

// WallClock reads what SetWallClock wrote.
func WallClock(req *kmsg.BrokerHeartbeatRequest) (wall int64, ok bool) {
	b, ok := extension.Lookup(&req.UnknownTags, extension.TagWallClock)
	if !ok || len(b) != 8 {
		return 0, false
	}
	return int64(binary.BigEndian.Uint64(b)), true
}

// SetMiddleClocks adds the median of the cluster's wall clocks to a heartbeat response.
func SetMiddleClocks(resp *kmsg.BrokerHeartbeatResponse, c middle.Clocks) {
	b := binary.BigEndian.AppendUint64(nil, uint64(c.Low))
	resp.UnknownTags.Set(extension.TagMedianClocks, binary.BigEndian.AppendUint64(b, uint64(c.High)))
}

// MiddleClocks reads what SetMiddleClocks wrote.
func MiddleClocks(resp *kmsg.BrokerHeartbeatResponse) (c middle.Clocks, ok bool) {
	b, ok := extension.Lookup(&resp.UnknownTags, extension.TagMedianClocks)
	if !ok || len(b) != 16 {
		return middle.Clocks{}, false
	}
	return middle.Clocks{Low: int64(binary.BigEndian.Uint64(b)), High: int64(binary.BigEndian.Uint64(b[8:]))}, true
}

// SetAnswerer adds the id of the responding controller, active or not, to a heartbeat response.
func SetAnswerer(resp *kmsg.BrokerHeartbeatResponse, node int32) {
	resp.UnknownTags.Set(extension.TagResponder, binary.BigEndian.AppendUint32(nil, uint32(node)))
}

// Answerer reads what SetAnswerer wrote.
func Answerer(resp *kmsg.BrokerHeartbeatResponse) (node int32, ok bool) {
	b, ok := extension.Lookup(&resp.UnknownTags, extension.TagResponder)
	if !ok || len(b) != 4 {
		return 0, false
	}
	return int32(binary.BigEndian.Uint32(b)), true
}

// SetSession adds the responding controller's broker.session.timeout.ms to a heartbeat response. It
// may differ from the broker's setting.
func SetSession(resp *kmsg.BrokerHeartbeatResponse, session time.Duration) {
	resp.UnknownTags.Set(extension.TagSessionTimeout, binary.BigEndian.AppendUint64(nil, uint64(session.Milliseconds())))
}

// Session reads what SetSession wrote.
func Session(resp *kmsg.BrokerHeartbeatResponse) (session time.Duration, ok bool) {
	b, ok := extension.Lookup(&resp.UnknownTags, extension.TagSessionTimeout)
	if !ok || len(b) != 8 {
		return 0, false
	}
	ms := binary.BigEndian.Uint64(b)
	return time.Duration(ms) * time.Millisecond, ms > 0 && ms <= math.MaxInt32
}
