// Generates the world map at build time: Natural Earth outlines (public domain) as compact SVG paths, keyed by country code. The
// dashboard imports it as `virtual:world`.
import { createRequire } from "node:module";
import { geoArea, geoCentroid, geoNaturalEarth1, geoPath } from "d3-geo";
import countries from "i18n-iso-countries";
import { feature } from "topojson-client";

const load = createRequire(import.meta.url);
/** The width of the whole globe. The nearly empty edges are cropped, so a few islands overflow the view box. */
const globeWidth = 1000;
const [left, right] = [75, 985];
/** The latitude range excludes Antarctica. */
const [north, south] = [84, -56];
/** Country codes for regions that have their own outline in Natural Earth but no numeric ISO code. */
const codesByName = { Kosovo: "XK", "N. Cyprus": "CY", Somaliland: "SO" };
const antarctica = "AQ";

const features = (detail) => {
  const atlas = load(`world-atlas/countries-${detail}.json`);
  return feature(atlas, atlas.objects.countries).features.flatMap((country) => {
    const code = countries.numericToAlpha2(country.id) ?? codesByName[country.properties.name];
    return code && code !== antarctica ? [{ code, country }] : [];
  });
};

const projection = geoNaturalEarth1().fitWidth(globeWidth, { type: "Sphere" });
const [, top] = projection([0, north]);
const height = Math.round(projection([0, south])[1] - top);
projection.translate([projection.translate()[0] - left, projection.translate()[1] - top]);

/** Writes paths with relative integer coordinates, which are a third as long as d3's output. */
class ShortPath {
  text = "";
  #ring = [];

  beginPath() {}
  moveTo(x, y) {
    this.#ring = [[Math.round(x), Math.round(y)]];
  }
  lineTo(x, y) {
    const next = [Math.round(x), Math.round(y)];
    const last = this.#ring.at(-1);
    if (next[0] !== last[0] || next[1] !== last[1]) this.#ring.push(next);
  }
  closePath() {
    // A polygon with fewer than three points would be invisible.
    if (this.#ring.length < 3) return;
    let [x, y] = this.#ring[0];
    this.text += `M${x} ${y}l`;
    const steps = this.#ring.slice(1).map(([toX, toY]) => {
      const step = `${toX - x} ${toY - y}`;
      [x, y] = [toX, toY];
      return step;
    });
    this.text += steps.join(" ").replaceAll(" -", "-") + "z";
  }
}

/** Returns `shapes`, the path of each country, and `points`, the centres of countries that are too small to draw. */
export function drawWorld() {
  const shapes = {};
  for (const { code, country } of features("110m")) {
    const path = new ShortPath();
    geoPath(projection, path)(country);
    if (path.text) shapes[code] = (shapes[code] ?? "") + path.text;
  }
  const points = {};
  const areas = {};
  for (const { code, country } of features("50m")) {
    const area = geoArea(country);
    // Outlying territories are separate features, so the largest feature represents the country.
    if (shapes[code] || area < (areas[code] ?? 0)) continue;
    areas[code] = area;
    points[code] = projection(geoCentroid(country)).map(Math.round);
  }
  return { width: right - left, height, shapes, points };
}

/** The Vite plugin that provides `virtual:world`. */
export function world() {
  const name = "virtual:world";
  return {
    name: "world",
    resolveId: (id) => (id === name ? `\0${name}` : undefined),
    load: (id) => (id === `\0${name}` ? `export default ${JSON.stringify(drawWorld())}` : undefined),
  };
}
