package exposure

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// timeout limits one exchange. It is generous, because a busy host must not hide an open port.
const timeout = time.Minute

// responseBytesMax limits the part of a response that is read.
const responseBytesMax = 16 << 20

// paths returns the built-in paths of nodes and services, and one path with data for each service.
func paths() []string {
	return []string{
		"/healthz", "/readyz", "/metrics", "/debug/pprof/", "/debug/slow",
		"/api/clusters", "/connectors", "/kafkacruisecontrol/state", "/moldau/catalog", "/subjects", "/topics",
	}
}

// Prober sends read-only requests without credentials.
type Prober struct {
	// Dial connects to a port. The default is that of package net.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// Names lists names in the cluster, such as that of a topic. A response with one is marked (names).
	Names []string
}

// Describe returns the protocol of a port and the requests that succeed there, as in these examples:
//
//	https: /healthz /readyz /metrics
//	http: /healthz /readyz /metrics(names) /subjects
//	kafka: metadata(names)
//	kafka+tls: nothing
//	postgresql: session
//	unknown+tls: nothing
//
// A port that requires a client certificate has an unknown protocol. A closed port is "unreachable".
func (p Prober) Describe(ctx context.Context, address string) string {
	if p.Dial == nil {
		p.Dial = new(net.Dialer).DialContext
	}
	port := port{Prober: p, ctx: ctx, address: address}
	if !port.exchange(func(net.Conn) bool { return true }) {
		return "unreachable"
	}
	port.tls = port.exchange(func(conn net.Conn) bool { return withTLS(conn).HandshakeContext(ctx) == nil })
	scheme, suffix := "http", ""
	if port.tls {
		scheme, suffix = "https", "+tls"
	}
	if granted, speaks := port.kafka(); speaks {
		return "kafka" + suffix + ": " + list(granted)
	}
	if granted, speaks := port.http(scheme); speaks {
		return scheme + ": " + list(granted)
	}
	if granted, speaks := port.postgres(); speaks {
		return "postgresql: " + list(granted)
	}
	return "unknown" + suffix + ": nothing"
}

func list(granted []string) string {
	if granted == nil {
		return "nothing"
	}
	return strings.Join(granted, " ")
}

// port is the subject of one call of Describe.
type port struct {
	Prober
	ctx     context.Context
	address string
	tls     bool
}

// withTLS accepts any certificate, as a caller who has no files would.
func withTLS(conn net.Conn) *tls.Conn { return tls.Client(conn, &tls.Config{InsecureSkipVerify: true}) }

func (p port) connect(ctx context.Context, _, _ string) (net.Conn, error) {
	conn, err := p.Dial(ctx, "tcp", p.address)
	if err == nil && p.tls {
		conn = withTLS(conn)
	}
	return conn, err
}

// exchange calls f with a new connection, and returns its result.
func (p port) exchange(f func(net.Conn) bool) bool {
	conn, err := p.connect(p.ctx, "", "")
	if err != nil {
		return false
	}
	defer conn.Close()
	defer time.AfterFunc(timeout, func() { conn.Close() }).Stop() // a forwarded connection may have no deadlines
	return f(conn)
}

func (p port) mark(request string, response []byte) string {
	if slices.ContainsFunc(p.Names, func(name string) bool { return strings.Contains(string(response), name) }) {
		return request + "(names)"
	}
	return request
}

func (p port) http(scheme string) (granted []string, speaks bool) {
	client := http.Client{
		Transport: &http.Transport{DialContext: p.connect, DialTLSContext: p.connect, DisableKeepAlives: true},
		Timeout:   timeout,
	}
	for _, path := range paths() {
		response, err := client.Get(scheme + "://" + p.address + path)
		if err != nil {
			return append(granted, path+"(failed)"), speaks
		}
		speaks = true
		body, _ := io.ReadAll(io.LimitReader(response.Body, responseBytesMax)) // a part can also have names
		response.Body.Close()
		// The console serves its page, which has no data, at every path.
		isHTML := strings.Contains(response.Header.Get("Content-Type"), "html")
		isPage := isHTML && !strings.Contains(string(body), "pprof")
		if marked := p.mark(path, body); marked != path || (response.StatusCode == http.StatusOK && !isPage) {
			granted = append(granted, marked)
		}
	}
	return granted, true
}

func (p port) kafka() (granted []string, speaks bool) {
	if p.request(kmsg.NewPtrApiVersionsRequest()) == nil {
		return nil, false
	}
	metadata := kmsg.NewPtrMetadataRequest()
	metadata.Version = 12
	if response := p.request(metadata); response != nil {
		granted = append(granted, p.mark("metadata", response))
	}
	quorum := kmsg.NewPtrDescribeQuorumRequest()
	quorum.Topics = []kmsg.DescribeQuorumRequestTopic{{
		Topic: "__cluster_metadata", Partitions: make([]kmsg.DescribeQuorumRequestTopicPartition, 1),
	}}
	var described kmsg.DescribeQuorumResponse
	if response := p.request(quorum); response != nil && described.ReadFrom(response[1:]) == nil { // after the tags
		if described.ErrorCode == 0 {
			granted = append(granted, "quorum")
		}
	}
	return granted, true
}

// request returns the response after its correlation ID, or nil if the server sends none.
func (p port) request(request kmsg.Request) (response []byte) {
	const correlationID = 7
	p.exchange(func(conn net.Conn) bool {
		// The line breaks in the client ID make an HTTP server reject the request without waiting for more.
		formatter := kmsg.NewRequestFormatter(kmsg.FormatterClientID("probe\r\n\r\n"))
		var header struct{ Size, CorrelationID uint32 }
		_, err := conn.Write(formatter.AppendRequest(nil, request, correlationID))
		if err != nil || binary.Read(conn, binary.BigEndian, &header) != nil || header.CorrelationID != correlationID {
			return false
		}
		response, _ = io.ReadAll(io.LimitReader(conn, min(int64(header.Size)-4, responseBytesMax)))
		return true
	})
	if len(response) == 0 {
		return nil
	}
	return response
}

func (p port) postgres() (granted []string, speaks bool) {
	const sslRequest = "\x00\x00\x00\x08\x04\xd2\x16\x2f"
	const startup = "\x00\x00\x00\x14\x00\x03\x00\x00user\x00probe\x00\x00"
	const authenticationOK = "R\x00\x00\x00\x08\x00\x00\x00\x00"
	p.tls = false // the protocol starts TLS itself
	speaks = p.exchange(func(conn net.Conn) bool {
		send := func(request string, responseBytes int64) string {
			_, _ = io.WriteString(conn, request) // the response is then empty
			response, _ := io.ReadAll(io.LimitReader(conn, responseBytes))
			return string(response)
		}
		switch send(sslRequest, 1) {
		case "S":
			conn = withTLS(conn)
		case "N":
		default:
			return false
		}
		if send(startup, int64(len(authenticationOK))) == authenticationOK {
			granted = []string{"session"}
		}
		return true
	})
	return granted, speaks
}
