package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/meshgw/meshgw/internal/printable"

	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/broker"
	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/event"
	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/publish"
)

const lettersUsage = `usage: meshgw-events letters --broker URL show  TOPIC [ID]...
       meshgw-events letters --broker URL retry TOPIC ID...|--all
       meshgw-events letters --broker URL drop  TOPIC ID...|--all

Shows the dead letters of a topic, publishes them to it again, or drops them.
`

// letters is the command for dead letters.
func letters(ctx context.Context, args []string, out io.Writer) error {
	var b brokerFlags
	flags := newFlags(lettersUsage)
	b.add(flags)
	all := flags.Bool("all", false, "all letters of the topic")
	words, err := parse(flags, args)
	if err != nil {
		return err
	}
	if len(words) < 2 || !slices.Contains([]string{"show", "retry", "drop"}, words[0]) {
		return usageError{errors.New("letters: say show, retry or drop, and a topic; --help has examples")}
	}
	action, topic, ids := words[0], words[1], words[2:]
	if err := publish.CheckTopic(topic); err != nil {
		return usageError{err}
	}
	topic = strings.TrimSuffix(topic, broker.DeadSuffix) // as the broker's own tools show it
	if action != "show" && (len(ids) == 0) != *all {
		return usageError{fmt.Errorf("letters %s: name the IDs, or say --all", action)}
	}
	opened, err := b.open(largest, slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelError})))
	if err != nil {
		return wrongFlag(err)
	}
	defer opened.Close()
	ping, cancel := context.WithTimeout(ctx, publishTimeout)
	defer cancel()
	if err := opened.Ping(ping); err != nil {
		return fmt.Errorf("%w: %w", broker.ErrAway, err)
	}
	box := &letterbox{broker: opened, topic: topic, ids: ids, out: out, found: map[string]bool{}}
	return box.do(ctx, action)
}

type letterbox struct {
	broker broker.Broker
	topic  string
	ids    []string // empty for all
	out    io.Writer
	found  map[string]bool
	count  int
}

func (l *letterbox) do(ctx context.Context, action string) error {
	see := map[string]func(*event.Event) (bool, error){
		"show":  l.show(),
		"retry": func(e *event.Event) (bool, error) { return true, l.publish(ctx, e) },
		"drop":  func(*event.Event) (bool, error) { return true, nil },
	}[action]
	err := l.broker.Letters(ctx, l.topic, func(e *event.Event) (bool, error) {
		id := e.Attribute("id")
		if len(l.ids) > 0 && !slices.Contains(l.ids, id) {
			return false, nil
		}
		l.found[id] = true
		l.count++
		return see(e)
	})
	if err != nil {
		return err
	}
	for _, id := range l.ids {
		if !l.found[id] {
			return fmt.Errorf("topic %s has no dead letter %s", l.topic, id)
		}
	}
	switch {
	case action == "retry":
		l.print("%d published to %s again\n", l.count, l.topic)
	case action == "drop":
		l.print("%d dropped\n", l.count)
	case l.count == 0:
		l.print("topic %s has no dead letters\n", l.topic)
	}
	return nil
}

// publish sends a letter to its topic as it came.
func (l *letterbox) publish(ctx context.Context, letter *event.Event) error {
	ctx, cancel := context.WithTimeout(ctx, publishTimeout)
	defer cancel()
	e := *letter
	e.Reason, e.Again = "", true
	return l.broker.Publish(ctx, l.topic, &e)
}

func (l *letterbox) print(format string, values ...any) { _, _ = fmt.Fprintf(l.out, format, values...) }

func reason(letter *event.Event) string {
	return cmp.Or(printable.Line(letter.Reason), "the log of meshgw-events has it")
}

// show prints a line for each letter, or all of those that were named.
func (l *letterbox) show() func(*event.Event) (bool, error) {
	if len(l.ids) > 0 {
		return func(e *event.Event) (bool, error) {
			l.print("reason: %s\nsince: %s\n", reason(e), e.Published.Format(time.RFC3339))
			if e.Key != "" {
				l.print("key: %s\n", event.Escape(e.Key))
			}
			for _, a := range e.Attributes {
				l.print("%s: %s\n", a.Name, event.Escape(a.Value))
			}
			_, err := fmt.Fprintf(l.out, "\n%s\n", printable.Lines(string(e.Data)))
			return false, err
		}
	}
	return func(e *event.Event) (bool, error) {
		w := tabwriter.NewWriter(l.out, 30, 0, 2, ' ', 0)
		if l.count == 1 {
			_, _ = fmt.Fprintln(w, "ID\tSINCE\tREASON")
		}
		_, _ = fmt.Fprintf(w, "%s\t%s\t%s\n", event.Escape(e.Attribute("id")), e.Published.Format(time.RFC3339), reason(e))
		return false, w.Flush()
	}
}
