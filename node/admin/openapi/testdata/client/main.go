// This program reads the status of a node and applies a route, with a client that oapi-codegen has
// generated from the OpenAPI description. Its argument is the URL of the node's admin port.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
)

func main() {
	if err := run(context.Background(), os.Args[1]); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, admin string) error {
	client, err := NewClientWithResponses(admin)
	if err != nil {
		return err
	}
	status, err := client.GetStatusWithResponse(ctx, nil)
	if err != nil {
		return err
	}
	if status.JSON200 == nil {
		return fmt.Errorf("get status: %s", status.Body)
	}
	fmt.Printf("node %s is %s\n", status.JSON200.Node.Name, status.JSON200.Node.State)

	applied, err := client.ApplyRoutesWithResponse(ctx, &ApplyRoutesParams{Wait: new("all")}, RouteFile{
		Routes: &[]RouteSpec{{
			Name:    "hello",
			Match:   &[]MatchSpec{{Path: new("/hello")}},
			Respond: &RespondSpec{Status: 200, Body: new("Hello")},
		}},
	})
	if err != nil {
		return err
	}
	if applied.JSON200 == nil {
		return fmt.Errorf("apply routes: %s", applied.Body)
	}
	fmt.Printf("applied version %s\n", applied.JSON200.Id)
	return nil
}
