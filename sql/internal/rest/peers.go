package rest

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"slices"
	"time"

	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/sql/internal/engine"
	"github.com/moldau/moldau/sql/internal/row"
)

// pullPath is the route at which a server runs a part of another server's pull query. The response is
// a sequence of rows in their binary encoding, each preceded by its length plus one as a varint. A
// zero ends the response. Warnings are in the header or the trailer.
const pullPath = "/moldau/pull"

// peerTimeout is how long a server waits for the start of another server's response.
const peerTimeout = 3 * time.Second

func (a *api) servePull(w http.ResponseWriter, r *http.Request) error {
	var req engine.PullRequest
	if err := readBody(w, r, &req); err != nil {
		return err
	}
	out := &frames{out: &stream{w: w}}
	err := a.engine.ServePull(r.Context(), req, out)
	if !out.started {
		return err
	}
	if err != nil {
		out.out.close(nil) // the peer misses the end
	} else {
		out.warnings.writeHeader(out.out)
		out.out.close([]byte{0})
	}
	return nil
}

// frames is the engine.Sink of pullPath.
type frames struct {
	out            *stream
	started        bool
	encoded, frame []byte
	warnings       warnings
}

func (f *frames) Warn(message string) error {
	f.warnings.add(message)
	return nil
}

func (f *frames) Start() error {
	f.started = true
	f.out.w.Header().Set("Content-Type", "application/octet-stream")
	return f.out.write(nil)
}

func (f *frames) Row(r row.Row, _ bool) error {
	f.encoded = row.Append(f.encoded[:0], r)
	f.frame = append(binary.AppendUvarint(f.frame[:0], uint64(len(f.encoded))+1), f.encoded...)
	return f.out.write(f.frame)
}

// Peers implements engine.Peers. The other server authenticates the caller again.
type Peers struct{ Client *http.Client }

// Pull implements engine.Peers.
func (p Peers) Pull(ctx context.Context, url string, pull engine.PullRequest, emit func(row.Row) error, warn func(string)) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, url+pullPath, bytes.NewReader(marshal(pull)))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", typeJSON)
	if header := service.CallerOf(ctx).Authorization(); header != "" {
		req.Header.Set("Authorization", header)
	}
	timeout := time.AfterFunc(peerTimeout, cancel)
	resp, err := p.Client.Do(req)
	if timeout.Stop(); err != nil {
		return engine.Unavailablef("cannot reach the server %s: %v", url, err)
	}
	defer resp.Body.Close()
	if resp.StatusCode == http.StatusOK {
		err := readFrames(url, bufio.NewReader(resp.Body), emit)
		for _, message := range slices.Concat(resp.Header.Values(warningHeader), resp.Trailer.Values(warningHeader)) {
			warn(message)
		}
		return err
	}
	body := struct{ Message string }{resp.Status}
	_ = json.NewDecoder(io.LimitReader(resp.Body, statementTextMax)).Decode(&body) // the status remains if the body is not JSON
	if resp.StatusCode == http.StatusUnauthorized || resp.StatusCode == http.StatusForbidden {
		return engine.Deniedf("the server %s denied the query: %s", url, body.Message)
	}
	return engine.Unavailablef("the server %s responded: %s", url, body.Message)
}

func readFrames(url string, in *bufio.Reader, emit func(row.Row) error) error {
	var frame []byte
	var r row.Row
	for {
		n, err := binary.ReadUvarint(in)
		switch {
		case err == nil && n == 0:
			_, _ = in.ReadByte() // reaching the end of the body frees the connection
			return nil
		case n > bodyBytesMax:
			err = errors.New("a row is too large")
		case err == nil:
			frame = slices.Grow(frame[:0], int(n-1))[:n-1]
			if _, err = io.ReadFull(in, frame); err == nil {
				r, err = row.Decode(r[:0], frame)
			}
		}
		if err != nil {
			return engine.Unavailablef("the response of the server %s is incomplete: %v", url, err)
		}
		if err := emit(r); err != nil {
			return err
		}
	}
}
