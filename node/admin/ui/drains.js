// The regions that an operator has drained, for all upstreams or for one.

let drains = [];

export function showStatus(status) {
  drains = status.features?.["region-drains"] ?? [];
}

// isDrained reports whether a region has a drain for exactly this upstream, or without an upstream for all of them.
export const isDrained = (region, upstream) => drains.some((d) => d.region === region && d.upstream === upstream);

// drainedUpstreams returns the upstreams that have a drain of their own in a region.
export const drainedUpstreams = (region) => drains.filter((d) => d.region === region && d.upstream).map((d) => d.upstream);
