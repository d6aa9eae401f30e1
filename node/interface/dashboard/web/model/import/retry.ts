// Repeats the requests of an import after temporary failures.

/** How long an import retries without making progress. This covers a restart of the server. */
const retryMsMax = 120_000;
const retryPauseMs = 1_000;
/** The statuses of a busy or unavailable server. The status 0 means that there was no response. */
const temporaryStatuses = [0, 408, 429, 502, 503, 504];

export const statusOf = (error: unknown): number => (error as { status?: number }).status ?? -1;

export class Retry {
  /** The time of the first failure since the import last made progress. */
  private failingSince: number | null = null;

  constructor(private readonly job: { signal: AbortSignal; onRetrying: (isRetrying: boolean) => void }) {}

  /** Repeats an idempotent request until it succeeds. */
  async repeat<Result>(send: () => Promise<Result>): Promise<Result> {
    for (;;) {
      try {
        return await send();
      } catch (error) {
        await this.wait(error);
      }
    }
  }

  recordProgress(): void {
    this.failingSince = null;
    this.job.onRetrying(false);
  }

  /** Throws the error if it is permanent or has lasted too long. */
  async wait(error: unknown): Promise<void> {
    this.job.signal.throwIfAborted();
    this.failingSince ??= Date.now();
    if (!temporaryStatuses.includes(statusOf(error)) || Date.now() - this.failingSince >= retryMsMax) throw error;
    this.job.onRetrying(true);
    await new Promise((resolve) => setTimeout(resolve, retryPauseMs));
  }
}
