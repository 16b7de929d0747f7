package fakesalesforce

import (
	"encoding/binary"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/twmb/avro"
	"google.golang.org/protobuf/encoding/protowire"
)

const (
	eventRetention = 72 * time.Hour
	keepalive      = 270 * time.Second
	requestedMax   = 100
	// responseEventsMax is less than requestedMax, because one request may have several responses.
	responseEventsMax = 30
)

// status is a gRPC status with Salesforce's error code. The zero value is OK.
type status struct {
	code int
	name string
}

// message holds the string and varint fields of a request.
type message struct {
	texts   map[protowire.Number]string
	numbers map[protowire.Number]uint64
}

func readMessage(r io.Reader) (m message, ok bool) {
	var header [5]byte
	if _, err := io.ReadFull(r, header[:]); err != nil {
		return m, false
	}
	b, _ := io.ReadAll(io.LimitReader(r, int64(binary.BigEndian.Uint32(header[1:])))) // an incomplete field fails below
	m = message{map[protowire.Number]string{}, map[protowire.Number]uint64{}}
	for len(b) > 0 {
		number, kind, size := protowire.ConsumeField(b)
		if size < 0 {
			return m, false
		}
		if value := b[protowire.SizeTag(number):size]; kind == protowire.BytesType {
			m.texts[number], _ = protowire.ConsumeString(value)
		} else {
			m.numbers[number], _ = protowire.ConsumeVarint(value)
		}
		b = b[size:]
	}
	return m, true
}

func text(b []byte, number protowire.Number, value string) []byte {
	return protowire.AppendString(protowire.AppendTag(b, number, protowire.BytesType), value)
}

func varint(b []byte, number protowire.Number, value int) []byte {
	return protowire.AppendVarint(protowire.AppendTag(b, number, protowire.VarintType), uint64(value))
}

func send(w http.ResponseWriter, b []byte) {
	_, _ = w.Write(append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(b))), b...)) // fails only if the client has disconnected
	w.(http.Flusher).Flush()
}

// replayID returns the ID of the position after n events. Replay IDs are not consecutive.
func replayID(n int) string { return string(binary.BigEndian.AppendUint64(nil, uint64(n)*3)) }

func (s *Server) pubSub(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/grpc")
	w.Header().Set("Trailer", "Grpc-Status, Grpc-Message, Error-Code")
	w.(http.Flusher).Flush()
	result := s.serveCall(w, r)
	w.Header().Set("Grpc-Status", fmt.Sprint(result.code))
	w.Header().Set("Grpc-Message", result.name)
	w.Header().Set("Error-Code", "sfdc.platform.eventbus.grpc."+result.name)
}

// authenticated reports whether a call has valid metadata. The caller holds the mutex.
func (s *Server) authenticated(r *http.Request) bool {
	return s.now.Before(s.tokens[r.Header.Get("accesstoken")]) && r.Header.Get("tenantid") == tenant && r.Header.Get("instanceurl") == s.URL
}

func (s *Server) serveCall(w http.ResponseWriter, r *http.Request) status {
	request, _ := readMessage(r.Body) // an empty request fails below
	name, method := request.texts[1], r.PathValue("method")
	s.mu.Lock()
	authenticated, schema := s.authenticated(r), s.schemas[name]
	s.mu.Unlock()
	switch {
	case !authenticated:
		return status{16, "service.auth.error"}
	case method == "GetSchema" && schema == "":
		return status{5, "schema.validation.failed"}
	case method == "GetSchema":
		send(w, text(text(nil, 1, schema), 2, name))
	case name != "/data/ContactChangeEvent" && name != "/data/ChangeEvents" && name != "/event/Order__e":
		return status{7, "topic.meta.permission"}
	case method == "GetTopic":
		send(w, varint(text(text(nil, 1, name), 2, tenant), 4, 1))
	case method == "Subscribe":
		return s.subscribe(w, r, request)
	default:
		return status{12, "service.unimplemented"}
	}
	return status{}
}

// subscriber is the state of a Subscribe call.
type subscriber struct {
	topic        string
	next, credit int
	lastResponse time.Time
	parsed       map[string]*avro.Schema
}

// open returns the subscriber for the first request, or nil if its replay ID is invalid.
func (s *Server) open(first message) *subscriber {
	s.mu.Lock()
	defer s.mu.Unlock()
	sub := &subscriber{topic: strings.Replace(first.texts[1], "/ChangeEvents", "/ContactChangeEvent", 1), next: len(s.events), lastResponse: s.now, parsed: map[string]*avro.Schema{}}
	oldest := 0
	for oldest < len(s.events) && s.now.Sub(s.events[oldest].at) > eventRetention {
		oldest++
	}
	switch id := first.texts[3]; first.numbers[2] {
	case 1:
		sub.next = oldest
	case 2:
		if len(id) != 8 {
			return nil
		}
		if sub.next = int(binary.BigEndian.Uint64([]byte(id)) / 3); sub.next < oldest || sub.next > len(s.events) {
			return nil
		}
	}
	return sub
}

func (s *Server) subscribe(w http.ResponseWriter, r *http.Request, first message) status {
	sub := s.open(first)
	if sub == nil {
		return status{3, "subscription.fetch.replayid.corrupted"}
	}
	requests := make(chan message)
	go func() {
		for m, ok := first, true; ok; m, ok = readMessage(r.Body) {
			select {
			case requests <- m:
			case <-r.Context().Done():
				return
			}
		}
	}()
	for {
		s.mu.Lock()
		response, changed, authenticated := s.fetch(sub), s.changed, s.authenticated(r)
		s.mu.Unlock()
		if !authenticated {
			return status{16, "service.auth.error"}
		}
		if response != nil {
			send(w, response)
			continue
		}
		select {
		case m := <-requests:
			if sub.credit += int(m.numbers[4]); m.numbers[4] == 0 || sub.credit > requestedMax || m.texts[1] != "" && m.texts[1] != first.texts[1] {
				return status{3, "subscription.fetch.requested.events.invalid"}
			}
		case <-changed:
		case <-r.Context().Done():
			return status{1, "service.canceled"}
		}
	}
}

// fetch returns the next FetchResponse, or nil if none is due.
func (s *Server) fetch(sub *subscriber) (response []byte) {
	for n := 0; sub.next < len(s.events) && sub.credit > 0 && n < responseEventsMax; sub.next++ {
		if e := s.events[sub.next]; e.topic == sub.topic {
			produced := text(text(text(nil, 1, fmt.Sprint("uuid-", sub.next)), 2, e.schemaID), 3, string(s.encode(e, sub.parsed)))
			response = text(response, 1, string(text(text(nil, 1, string(produced)), 2, replayID(sub.next+1))))
			n, sub.credit = n+1, sub.credit-1
		}
	}
	if response == nil && (sub.credit == 0 || s.now.Sub(sub.lastResponse) < keepalive) {
		return nil
	}
	sub.lastResponse = s.now
	return varint(text(response, 2, replayID(sub.next)), 4, sub.credit)
}
