package main

import (
	"bytes"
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

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/cmd/internal/cli"
	"github.com/meshgw/meshgw/internal/text/printable"

	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/broker"
	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/event"
	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/publish"
)

// lettersCommand returns the commands for dead letters.
func lettersCommand() *cobra.Command {
	var b brokerFlags
	letters := &cobra.Command{
		Use:     "letters",
		Short:   "Show, retry or drop the dead letters of a topic",
		Example: "  meshgw-events letters show orders --broker nats://127.0.0.1:4222",
	}
	b.add(letters.PersistentFlags())
	all := letters.PersistentFlags().Bool("all", false, "select all dead letters of the topic")
	action := func(use, short, example string) *cobra.Command {
		return &cobra.Command{
			Use:     use,
			Short:   short,
			Example: "  meshgw-events letters " + example + " --broker nats://127.0.0.1:4222",
			Args: func(cmd *cobra.Command, args []string) error {
				switch {
				case len(args) == 0:
					return errors.New("name a topic")
				case cmd.Name() != "show" && (len(args) == 1) != *all:
					return errors.New("name the IDs of dead letters, or use --all")
				}
				return publish.CheckTopic(args[0])
			},
			RunE: func(cmd *cobra.Command, args []string) error {
				return runLetters(cmd.Context(), &b, cmd.Name(), args[0], args[1:], cmd.OutOrStdout())
			},
		}
	}
	return cli.Group(
		letters,
		action(
			"show TOPIC [ID]...",
			"List the dead letters of a topic, or print those with the given IDs",
			"show orders",
		),
		action("retry TOPIC ID...|--all", "Publish dead letters to their topic again", "retry orders --all"),
		action("drop TOPIC ID...|--all", "Delete dead letters", "drop orders --all"),
	)
}

func runLetters(ctx context.Context, b *brokerFlags, action, topic string, ids []string, out io.Writer) error {
	topic = strings.TrimSuffix(topic, broker.DeadSuffix) // the broker's own tools show the topic with this suffix
	opened, err := b.open(slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelError})))
	if err != nil {
		return wrongFlag(err)
	}
	defer opened.Close()
	ping, cancel := context.WithTimeout(ctx, publishTimeout)
	defer cancel()
	if err := opened.Ping(ping); err != nil {
		return fmt.Errorf("%w: %w", broker.ErrAway, err)
	}
	// The output is written at the end. A pager or a closed pipe would otherwise interrupt the command while it has taken
	// a letter from the broker.
	var text bytes.Buffer
	box := &letterbox{broker: opened, topic: topic, ids: ids, out: &text, found: map[string]bool{}}
	err = box.do(ctx, action)
	_, writeErr := text.WriteTo(out)
	return cmp.Or(err, writeErr)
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
	if checker, ok := l.broker.(broker.RemovalChecker); ok && action != "show" {
		if err := checker.CheckRemoval(ctx, l.topic); err != nil {
			return err
		}
	}
	err := l.broker.Letters(ctx, l.topic, func(e *event.Event) (bool, error) {
		id := e.Attribute("id")
		if slices.Contains(l.ids, shownID(e)) {
			id = shownID(e)
		}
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
	e.Reason = ""
	e.Again = true
	return l.broker.Publish(ctx, l.topic, &e)
}

func (l *letterbox) print(format string, values ...any) { _, _ = fmt.Fprintf(l.out, format, values...) }

// shownID returns the id of a letter as one word of visible ASCII. The commands accept that form, too.
func shownID(letter *event.Event) string { return event.Escape(letter.Attribute("id")) }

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
				l.print("%s: %s\n", a.Name, printable.Line(a.Value))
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
		_, _ = fmt.Fprintf(w, "%s\t%s\t%s\n", shownID(e), e.Published.Format(time.RFC3339), reason(e))
		return false, w.Flush()
	}
}
