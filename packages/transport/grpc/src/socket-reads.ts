// Notices incoming bytes on a socket that HTTP/2 has taken over, and that therefore emits no data events.

/** The returned function says whether the socket has read a byte since the previous call. */
export function watchReads(socket: { readonly bytesRead: number }): () => boolean {
  let { bytesRead } = socket;
  return () => {
    const before = bytesRead;
    ({ bytesRead } = socket);
    return bytesRead !== before;
  };
}
