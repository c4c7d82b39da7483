// Loaded with `node --import`. Moves the wall clock of the process by CLOCK_OFFSET_MS. Timers and the
// monotonic clock are not affected.
const RealDate = Date;
const now = () => RealDate.now() + Number(process.env['CLOCK_OFFSET_MS']);

// gRPC reads the time for its deadlines with `new Date()`, so replacing `Date.now` is not enough.
globalThis.Date = new Proxy(RealDate, {
  construct: (target, args, subclass) =>
    Reflect.construct(target, args.length === 0 ? [now()] : args, subclass),
  get: (target, name) => (name === 'now' ? now : Reflect.get(target, name)),
});
