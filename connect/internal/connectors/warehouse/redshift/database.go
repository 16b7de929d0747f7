package redshift

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/moldau/moldau/connect/sdk"
)

const closeTimeout = 5 * time.Second

// database is a connection that is opened on demand. Every error closes the connection, which rolls
// back its transaction and drops its temporary tables.
type database struct {
	config *sdk.Config
	conn   *pgconn.PgConn
	schema string // the user's default schema
	// escapes means that a backslash is an escape character in string literals.
	escapes bool
}

func (db *database) connect(ctx context.Context) error {
	if db.conn != nil {
		return nil
	}
	c := db.config
	options := url.Values{"sslmode": {c.Lower(sslModeKey)}, "connect_timeout": {"30"}, "application_name": {"moldau"}}
	if file := c.Text("aws.redshift.ssl.root.cert"); file != "" {
		options.Set("sslrootcert", file)
	}
	address := url.URL{Scheme: "postgres", Host: net.JoinHostPort(c.Text(domainKey), c.Text("aws.redshift.port")), RawQuery: options.Encode()}
	config, err := pgconn.ParseConfig(address.String())
	if err != nil {
		return err
	}
	a, err := login(ctx, c)
	if err != nil {
		return err
	}
	config.Database, config.User, config.Password = c.Text("aws.redshift.database"), a.User, a.Password
	if db.conn, err = pgconn.ConnectConfig(ctx, config); err != nil {
		return classify(ctx, err)
	}
	rows, err := db.query(ctx, `SELECT current_schema(), '\\'`)
	if err == nil && (len(rows) != 1 || len(rows[0]) != 2) {
		db.close()
		err = errors.New("the server returned an unexpected result")
	}
	if err == nil {
		db.schema, db.escapes = rows[0][0], rows[0][1] == `\`
	}
	return err
}

func (db *database) close() {
	if db.conn != nil {
		ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
		defer cancel()
		_ = db.conn.Close(ctx) // the socket is closed in any case
		db.conn = nil
	}
}

// query runs a statement on the open connection and returns its rows. Null is the empty string.
func (db *database) query(ctx context.Context, statement string) (rows [][]string, err error) {
	limited, cancel := context.WithTimeout(ctx, db.config.Millis(timeoutKey))
	defer cancel()
	results, err := db.conn.Exec(limited, statement).ReadAll()
	if err != nil {
		db.close()
		return nil, classify(ctx, err)
	}
	for _, result := range results {
		for _, cells := range result.Rows {
			row := make([]string, len(cells))
			for i, cell := range cells {
				row[i] = string(cell)
			}
			rows = append(rows, row)
		}
	}
	return rows, nil
}

// exec runs statements until one fails.
func (db *database) exec(ctx context.Context, statements ...string) error {
	for _, statement := range statements {
		if _, err := db.query(ctx, statement); err != nil {
			return err
		}
	}
	return nil
}

// classify marks the errors after which a transaction can be repeated. Redshift reports many errors
// with the SQLSTATE XX000, so their text matters.
func classify(ctx context.Context, err error) error {
	e, fromServer := errors.AsType[*pgconn.PgError](err)
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case !fromServer:
		return sdk.Retriable(fmt.Errorf("no response from Redshift: %w", err))
	}
	err = fmt.Errorf("Redshift: %w", e)
	if detail := strings.Join(strings.Fields(e.Detail), " "); detail != "" {
		err = fmt.Errorf("%w: %.1000s", err, detail)
	}
	for _, class := range [...]string{"08", "25", "40", "53", "55", "57"} {
		if strings.HasPrefix(e.Code, class) {
			return sdk.Retriable(err)
		}
	}
	for _, text := range [...]string{"Serializable isolation violation", "concurrent transaction", "deadlock detected", "could not open relation with OID"} {
		if strings.Contains(e.Message+e.Detail, text) {
			return sdk.Retriable(err)
		}
	}
	if e.Code == "42501" {
		return fmt.Errorf("%w: grant the user USAGE and CREATE on the schema, TEMP on the database, and SELECT, INSERT, UPDATE and DELETE on the tables", err)
	}
	return err
}

// literal returns a string literal.
func (db *database) literal(text string) string {
	if db.escapes {
		text = strings.ReplaceAll(text, `\`, `\\`)
	}
	return "'" + strings.ReplaceAll(text, "'", "''") + "'"
}

func quote(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }

// split returns the schema and the name of a table.
func (db *database) split(table string) (schema, name string) {
	if schema, name, ok := strings.Cut(table, "."); ok {
		return schema, name
	}
	return db.schema, table
}

// qualified returns the identifier of a table.
func (db *database) qualified(table string) string {
	schema, name := db.split(table)
	return quote(schema) + "." + quote(name)
}

// paths returns the file with the CA certificates.
func paths(c *sdk.Config) []sdk.Path {
	const key = "aws.redshift.ssl.root.cert"
	if c.Text(key) == "system" {
		return nil
	}
	return []sdk.Path{{Key: key, Name: c.Text(key)}}
}
