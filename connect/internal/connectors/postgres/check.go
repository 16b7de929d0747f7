package postgres

import (
	"context"
	"errors"
	"net"

	"github.com/moldau/moldau/connect/internal/connectors/internal/debezium"
	"github.com/moldau/moldau/connect/sdk"
)

// check connects to the server and reports what is missing or wrong: the host, the password, a
// setting, a privilege, or the definition of a table or of the publication.
func check(ctx context.Context, c *sdk.Config) (f debezium.Findings) {
	s, problem := newSource(&sdk.Task{Config: c})
	if problem != nil {
		return debezium.Findings{Problems: []sdk.Problem{*problem}}
	}
	var err error
	if s.queries, err = connect(ctx, c, false); err != nil {
		var dns *net.DNSError
		switch code := errorCode(err); {
		case errors.As(err, &dns):
			f.Reject("database.hostname", "cannot resolve the host %s", c.Text("database.hostname"))
		case code == "28000" || code == "28P01":
			f.Reject("database.password", "the server rejected the user name or password: %v", classify(err))
		case code == "3D000":
			f.Reject("database.dbname", "the database %s does not exist", c.Text("database.dbname"))
		default:
			if cause := errors.Unwrap(err); cause != nil {
				err = cause
			}
			f.Reject("database.hostname", "cannot connect to the server at %s:%d: %v", c.Text("database.hostname"), c.Number("database.port"), err)
		}
		return f
	}
	defer s.queries.Close(ctx)
	if s.layout, err = survey(ctx, s.queries, c, &s.filter); err == nil {
		f = s.inspect()
		err = s.inspectColumns(ctx, &f)
	}
	if err != nil {
		f.Reject("database.user", "cannot query the system catalog: %v", classify(err))
	}
	return f
}

// inspect validates s.layout.
func (s *source) inspect() (f debezium.Findings) {
	if s.inspectServer(&f); len(f.Problems) > 0 {
		return f
	}
	if streams(s.Config) {
		if s.inspectPublication(&f); len(f.Problems) > 0 {
			return f
		}
	}
	l, topics := s.layout, map[string]*table{}
	for _, t := range l.captured {
		topic := debezium.Topic(s.Config, t.Space, t.Name)
		if other := topics[topic]; other != nil {
			f.Reject("table.exclude.list", "the tables %s and %s would share the topic %s: rename or exclude one of them", other.full(), t.full(), topic)
		}
		topics[topic] = t
		if s.inspectAccess(&f, t) && streams(s.Config) {
			s.inspectMembership(&f, t)
			s.inspectIdentity(&f, t)
		}
	}
	s.inspectOthers(&f)
	return f
}

func (s *source) inspectServer(f *debezium.Findings) {
	l := s.layout
	switch {
	case l.Version < 130000:
		f.Reject("database.hostname", "the server is too old: upgrade to PostgreSQL 13 or later")
	case !streams(s.Config):
		return
	case l.WALLevel != "logical":
		f.Reject("database.hostname", "the server's wal_level is %s: set wal_level=logical in postgresql.conf (rds.logical_replication=1 on Amazon RDS) and restart the server", l.WALLevel)
	case !l.Replicates:
		user := name(s.Config.Text("database.user"))
		f.Reject("database.user", "the user does not have the replication privilege: ALTER ROLE %s REPLICATION (on Amazon RDS, GRANT rds_replication TO %s)", user, user)
	}
	if s.Config.Bool("slot.failover") && !s.failover() {
		f.Warn("slot.failover", "the slot does not survive a failover: failover slots require a primary server with PostgreSQL 17 or later")
	}
	if anyStandby.MatchString(l.SynchronousNames) {
		f.Warn("database.hostname", "the server may choose the connector as a synchronous standby, which would delay the application's commits: replace * in synchronous_standby_names with the names of the standbys")
	}
}

func (s *source) inspectPublication(f *debezium.Findings) {
	l, p, publication := s.layout, s.layout.publication, s.Config.Text("publication.name")
	switch {
	case p == nil && (l.Standby || s.Config.Lower("publication.autocreate.mode") == "disabled"):
		f.Reject("publication.name", "the publication %s does not exist: CREATE PUBLICATION %s FOR TABLE …", publication, name(publication))
	case p == nil && !l.Creates:
		f.Reject("database.user", "the user may not create a publication: GRANT CREATE ON DATABASE %s TO %s", name(s.Config.Text("database.dbname")), name(s.Config.Text("database.user")))
	case p == nil:
	case !p.Insert && !s.skipped["c"], !p.Update && !s.skipped["u"], !p.Delete && !s.skipped["d"], !p.Truncate && !s.skipped["t"]:
		f.Reject("skipped.operations", "the publication %s does not publish all operations: list the missing operations in skipped.operations, or run ALTER PUBLICATION %s SET (publish = 'insert, update, delete, truncate')", publication, name(publication))
	case l.needsRoot != nil && !l.mayAlter(s.Config):
		f.Reject("publication.name", "changes to the partitioned table %s would not be captured: have the publication's owner run ALTER PUBLICATION %s SET (publish_via_partition_root = true)", l.needsRoot.full(), name(publication))
	}
}
