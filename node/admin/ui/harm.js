// When errors are shown in red. The thresholds are those of the doctor, in internal/telemetry/trend.

const minShare = 0.05;
const minErrors = 5;

// isFailing reports whether rates, which were measured over some seconds, show harm to clients.
export const isFailing = (errors, rps, seconds = 10) => Math.round(errors * seconds) >= minErrors && errors >= minShare * rps;
