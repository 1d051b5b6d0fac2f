// Package jetstream stores events in NATS JetStream. A topic is a stream, and each part of the topic is
// a subject.
package jetstream

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/broker"
	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/files"
)

// JetStream is a broker.
type JetStream struct {
	settings *broker.Settings
	options  Options
	conn     *nats.Conn
	js       jetstream.JetStream
	checks   broker.Checks // the checks of the subjects that events are published to
	denials  *denials
}

// Options are the settings that only NATS has.
type Options struct {
	Domain   string // the JetStream domain, if it is not that of the server
	MaxBytes int64  // the max_bytes of new streams. Zero means no limit, unless the account requires one
}

// Open connects in the background, again and again if need be.
func Open(s *broker.Settings, o Options) (*JetStream, error) {
	if err := checkNames(s); err != nil {
		return nil, err
	}
	denials := &denials{at: map[string]time.Time{}}
	options := []nats.Option{
		nats.Name("meshgw-events"),
		nats.RetryOnFailedConnect(true),
		// By default, the client gives up for good after 60 attempts.
		nats.MaxReconnects(-1),
		nats.ReconnectWait(200 * time.Millisecond),
		// By default, the client gives up after two rejected logins, although the file with the login may change.
		nats.IgnoreAuthErrorAbort(),
		// With a buffer, the client would keep events while it is disconnected, and send them after their publishers
		// got an error.
		nats.ReconnectBufSize(-1),
		// By default, a server that vanishes is noticed only after minutes.
		nats.PingInterval(2 * time.Second),
		nats.ErrorHandler(func(_ *nats.Conn, _ *nats.Subscription, err error) {
			denials.note(err)
			s.Log.Error("nats", "error", err)
		}),
	}
	if s.TLS != nil {
		options = append(options, nats.Secure(s.TLS))
	}
	if s.LoginFile != "" || s.User != "" {
		login, err := login(s)
		if err != nil {
			return nil, err
		}
		options = append(options, login...)
	}
	conn, err := nats.Connect("nats://"+strings.Join(s.Addresses, ",nats://"), options...)
	if err != nil {
		return nil, err
	}
	js, err := jetstream.New(conn)
	if o.Domain != "" {
		js, err = jetstream.NewWithDomain(conn, o.Domain)
	}
	if err != nil {
		conn.Close()
		return nil, err
	}
	return &JetStream{settings: s, options: o, conn: conn, js: js, denials: denials}, nil
}

// login knows three kinds of files: the credentials that nsc writes, a token, and USER:PASSWORD.
func login(s *broker.Settings) ([]nats.Option, error) {
	if s.LoginFile == "" && s.Password == "" { // nats://TOKEN@HOST, or a user without a password
		return []nats.Option{nats.Token(s.User), nats.UserInfo(s.User, "")}, nil
	}
	if data, _ := os.ReadFile(s.LoginFile); bytes.Contains(data, []byte("BEGIN NATS USER JWT")) { // Login has the error
		return []nats.Option{nats.UserCredentials(s.LoginFile)}, nil
	}
	if _, err := token(s.LoginFile); err == nil {
		return []nats.Option{nats.TokenHandler(func() string {
			text, err := token(s.LoginFile)
			if err != nil {
				s.Log.Error("read the login", "error", err)
			}
			return text
		})}, nil
	}
	if _, _, err := s.Login(); err != nil {
		return nil, fmt.Errorf("%w; NATS also takes a file with a token or with credentials", err)
	}
	return []nats.Option{nats.UserInfoHandler(func() (string, string) {
		user, password, err := s.Login()
		if err != nil {
			s.Log.Error("read the login", "error", err)
		}
		return user, password
	})}, nil
}

// token reads a file with one line that has no user: either TOKEN, or :TOKEN if the token contains a colon.
func token(path string) (string, error) {
	text, err := files.ReadText(path)
	if err != nil {
		return "", err
	}
	text, marked := strings.CutPrefix(strings.TrimSpace(text), ":")
	isOneLine := text != "" && !strings.Contains(text, "\n")
	hasUser := !marked && strings.Contains(text, ":")
	if !isOneLine || hasUser {
		return "", fmt.Errorf("%s: is not one line with a token", path)
	}
	return text, nil
}

// Close ends the connection, once the last acknowledgements are out.
func (j *JetStream) Close() {
	_ = j.conn.FlushTimeout(time.Second) // else these events come again
	j.conn.Close()
}

// Ping asks JetStream, since the server may answer while its streams don't.
func (j *JetStream) Ping(ctx context.Context) error {
	if !j.conn.IsConnected() {
		if err := j.conn.LastError(); err != nil {
			return err
		}
		return fmt.Errorf("no connection to %s", strings.Join(j.conn.Servers(), " or "))
	}
	_, err := j.js.AccountInfo(ctx)
	return err
}
