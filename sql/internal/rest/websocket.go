package rest

import (
	"context"
	"net/http"

	"github.com/coder/websocket"

	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/display"
	"github.com/moldau/moldau/sql/internal/engine"
	"github.com/moldau/moldau/sql/internal/entity"
	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/sql/internal/setting"
)

// webSocket runs the query in the parameter "request". The first message describes the columns, and
// each further message holds a row. An error is sent as the last message.
func (a *api) webSocket(w http.ResponseWriter, r *http.Request) error {
	var req request
	if err := decode(r.URL.Query().Get("request"), &req); err != nil {
		return err
	}
	conn, err := websocket.Accept(w, r, &websocket.AcceptOptions{InsecureSkipVerify: true}) // package service has checked the origin
	if err != nil {
		return nil // Accept has responded
	}
	defer conn.CloseNow()
	out := &socket{conn: conn, ctx: conn.CloseRead(r.Context())}
	code, reason := websocket.StatusNormalClosure, "done"
	if err := a.runOnSocket(out, &req); err != nil {
		status, body := describeError(err)
		_ = out.send(marshal(object{"error": body.Message, "errorMessage": body})) // the client may have left
		if code, reason = websocket.StatusUnsupportedData, "error"; status >= http.StatusInternalServerError {
			code = websocket.StatusInternalError
		}
	} else if len(out.unsent) > 0 { // a reason has at most 123 bytes
		reason = "done, with warnings: set " + setting.InlineWarnings + "=true to see them"
	}
	_ = conn.Close(code, reason) // the client may have left
	return nil
}

func (a *api) runOnSocket(out *socket, req *request) error {
	s, stmt, err := a.single(out.ctx, req)
	if err != nil {
		return err
	}
	if print, ok := stmt.AST.(*ast.Print); ok {
		return s.Print(out.ctx, print, socketLines{out})
	}
	if out.query, err = s.Query(out.ctx, stmt); err == nil {
		_, err = out.query.Run(out.ctx, out)
	}
	return err
}

// socket is the engine.Sink of a WebSocket.
type socket struct {
	conn    *websocket.Conn
	ctx     context.Context // canceled when the client closes the connection
	query   *engine.Query
	scratch []byte
	unsent  warnings
}

func (s *socket) Warn(message string) error {
	if s.query.InlineWarnings() {
		return s.send(marshal(object{"warning": message}))
	}
	s.unsent.add(message)
	return nil
}

func (s *socket) send(message []byte) error {
	ctx, cancel := context.WithTimeout(s.ctx, writeTimeout)
	defer cancel()
	return s.conn.Write(ctx, websocket.MessageText, message)
}

func (s *socket) Start() error { return s.send(marshal(entity.Fields(s.query.Columns))) }

func (s *socket) Row(values row.Row, tombstone bool) error {
	s.scratch = s.unsent.attach(appendTagged(s.scratch[:0], values, s.query.Columns, tombstone))
	return s.send(s.scratch)
}

// socketLines sends each line of PRINT as a JSON string.
type socketLines struct{ *socket }

func (socketLines) Start(string) error       { return nil }
func (s socketLines) Line(text string) error { return s.send(display.AppendString(nil, text)) }
