package api

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"reflect"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/policy/quota"
	"github.com/moldau/moldau/broker/request/server"
	"github.com/moldau/moldau/internal/protocol/usergroups"
)

// keyEnvelope is the key of Envelope (KIP-590), which forwards a client's request from a broker to
// the controller together with the client's principal and address. The controller authorizes the
// inner request for the client, not for the broker.

const keyEnvelope = 58

// envelope wraps a request from the given caller and client ID.
func envelope(r kmsg.Request, who acl.Caller, client string) *kmsg.EnvelopeRequest {
	e := kmsg.NewPtrEnvelopeRequest()
	// Strip the length prefix, which a request inside an envelope does not have.
	e.RequestData = kmsg.NewRequestFormatter(kmsg.FormatterClientID(client)).AppendRequest(nil, r, 1)[4:]
	e.RequestPrincipal = appendPrincipal(nil, who)
	if a, err := netip.ParseAddr(who.Host); err == nil {
		e.ClientHostAddress = a.AsSlice()
	}
	return e
}

// appendPrincipal writes Kafka's DefaultPrincipalData, version 0, with the groups in a tagged field.
func appendPrincipal(dst []byte, who acl.Caller) []byte {
	w := writer{dst: dst, flexible: true}
	w.int16(0)
	w.string(who.Principal.Type)
	w.string(who.Principal.Name)
	// Kafka's flag for a delegation token stands for unknown groups. In the tagged field, an older
	// controller would take them for a group, and apply the grants of Group:*.
	var byToken byte
	if who.Groups == acl.UnknownGroups {
		byToken = 1
	}
	w.raw([]byte{byToken})
	if who.Groups == "" || who.Groups == acl.UnknownGroups {
		w.noTags()
		return w.dst
	}
	w.uvarint(1)
	w.uvarint(usergroups.Tag)
	w.uvarint(len(who.Groups))
	w.raw([]byte(who.Groups))
	return w.dst
}

func readPrincipal(b []byte) (who acl.Caller, ok bool) {
	r := newReader(b, true)
	r.Take(2)
	kind, name := r.string(), r.string()
	byToken := r.Take(1)
	if len(byToken) == 1 && byToken[0] != 0 {
		who.Groups = acl.UnknownGroups
	}
	r.taggedFields(func(tag int, value *kafka.Reader) {
		if tag == usergroups.Tag {
			who.Groups = acl.Groups(value.Take(value.Len()))
		}
	})
	who.Principal = acl.Principal{Type: string(kind), Name: string(name)}
	return who, !r.Bad() && len(kind) > 0
}

// unwrapEnvelope decodes the response inside an Envelope response.
func unwrapEnvelope(r kmsg.Request, e *kmsg.EnvelopeResponse) (kmsg.Response, error) {
	if e.ErrorCode != 0 {
		return nil, fmt.Errorf("the controller rejected the Envelope request: %w", kafka.ErrorCode(e.ErrorCode))
	}
	resp := r.ResponseKind()
	resp.SetVersion(r.GetVersion())
	header := 4
	if resp.IsFlexible() {
		header++
	}
	if len(e.ResponseData) < header {
		return nil, fmt.Errorf("the controller's Envelope response is too short: %d bytes", len(e.ResponseData))
	}
	return resp, resp.ReadFrom(e.ResponseData[header:])
}

// handleEnvelope handles a request that a broker has forwarded for a client.
func (h *ControllerHandler) handleEnvelope(req *server.Request, e *kmsg.EnvelopeRequest) kmsg.Response {
	out := kmsg.NewPtrEnvelopeResponse()
	inner, correlation, client, err := h.inner(req, e.RequestData)
	who, known := readPrincipal(e.RequestPrincipal)
	switch {
	case err != nil:
		out.ErrorCode = int16(kafka.ErrInvalidRequest)
		return out
	case !known:
		out.ErrorCode = int16(kafka.ErrPrincipalDeserializationFailure)
		return out
	}
	host, _ := netip.AddrFromSlice(e.ClientHostAddress)
	who.Host = host.String()
	may := h.access.OfCaller(who, h.image())
	resp := h.serveAuthorized(req, &may, &quota.Payer{User: who.Principal.Name, ClientID: client}, inner)
	if resp == nil {
		return nil
	}
	resp.SetVersion(inner.GetVersion())
	if notActiveController(resp) {
		out.ErrorCode = int16(kafka.ErrNotController)
		return out
	}
	data := binary.BigEndian.AppendUint32(nil, correlation)
	if resp.IsFlexible() {
		data = append(data, 0)
	}
	out.ResponseData = resp.AppendTo(data)
	return out
}

// notActiveController reports whether a response indicates that the controller is not the active
// controller.
func notActiveController(resp kmsg.Response) bool {
	if r, ok := resp.(*kmsg.DescribeQuorumResponse); ok && len(r.Topics) > 0 && len(r.Topics[0].Partitions) > 0 &&
		r.Topics[0].Partitions[0].ErrorCode == int16(kafka.ErrNotLeaderOrFollower) {
		return true
	}
	return hasErrorCode(reflect.ValueOf(resp).Elem(), kafka.ErrNotController)
}

// hasErrorCode reports whether code appears at the top level of a response or in the first element
// of one of its lists.
func hasErrorCode(v reflect.Value, code kafka.ErrorCode) bool {
	if f := v.FieldByName("ErrorCode"); f.IsValid() && f.Int() == int64(code) {
		return true
	}
	for i := range v.NumField() {
		if f := v.Field(i); f.Kind() == reflect.Slice && f.Type().Elem().Kind() == reflect.Struct && f.Len() > 0 && hasErrorCode(f.Index(0), code) {
			return true
		}
	}
	return false
}

// inner decodes the request inside an envelope. It must be a request that brokers forward.
func (h *ControllerHandler) inner(req *server.Request, data []byte) (r kmsg.Request, correlation uint32, client string, err error) {
	if len(data) < 8 {
		return nil, 0, "", fmt.Errorf("the envelope contains no request")
	}
	key, version := int16(binary.BigEndian.Uint16(data)), int16(binary.BigEndian.Uint16(data[2:]))
	rule := h.rules.find(key, version)
	if rule == nil || !rule.broker.served || key == keyEnvelope {
		return nil, 0, "", fmt.Errorf("%s v%d cannot be forwarded", kmsg.NameForKey(key), version)
	}
	r = kmsg.RequestForKey(key)
	r.SetVersion(version)
	head := newReader(data[8:], false)
	client = string(head.string()) // the client ID is never a compact string
	body := head.Take(head.Len())
	if r.IsFlexible() {
		tags := newReader(body, true)
		tags.tags()
		head, body = tags, tags.Take(tags.Len())
	}
	if head.Bad() {
		return nil, 0, "", fmt.Errorf("the request in the envelope has a malformed header")
	}
	if _, err := h.guard.check(key, version, body); err != nil {
		return nil, 0, "", err
	}
	return r, binary.BigEndian.Uint32(data[4:]), client, r.ReadFrom(body)
}
